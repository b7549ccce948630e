/**
 * What the founding tells people: each thing once, and again only when it has changed.
 */
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { FoundingAction, FoundingOptions, FoundingResponder } from "./messages.ts";
import type { SeedList } from "./seed-list.ts";

type Report = Extract<FoundingAction, { type: "report" }>;

export class FoundingReports {
  readonly #emit: (report: Report) => void;
  /** The state that was last reported for each topic. A topic without an entry has nothing to report. */
  readonly #states = new Map<string, string>();

  constructor(emit: (report: Report) => void) {
    this.#emit = emit;
  }

  /** Reports why no address behind `seed` answers, or with null that one does. */
  reached(seed: Address, failure: string | null): void {
    const topic = `seed ${formatAddress(seed)}`;
    if (failure === null)
      this.#report(topic, "", "info", `${topic} is reachable`, { code: "seed-reachable", seed });
    else
      this.#report(topic, "down", "warn", `${topic} cannot be reached: ${failure}`, {
        code: "seed-unreachable",
        seed,
      });
  }

  /** The address of this node belongs to a cluster, as the member at `from` says. */
  owned(from: Address, clusterId: ClusterId): void {
    const message =
      `cluster ${clusterId} expects a member at this address, according to ${formatAddress(from)}: ` +
      "joining it instead of founding a new cluster (use --bootstrap force to override)";
    this.#report("owner", clusterId, "info", message, {});
  }

  /** What stands between this node and a cluster. */
  waiting(message: string): void {
    this.#report("waiting", message, "info", message, { code: "waiting" });
  }

  /** Nodes at seed addresses that would found by another list than `own`. */
  mismatches(others: readonly FoundingResponder[], own: readonly string[]): void {
    const lists = others.map(
      ({ identity, seeds }) => `${formatAddress(identity.address)} has [${seeds.join(", ")}]`,
    );
    const text = lists.sort().join("; ");
    const message =
      "CREMA_SEED_MISMATCH: cannot found a cluster while seed lists differ: this node " +
      `has [${own.join(", ")}], ${text}. Give every founding node the same list`;
    if (text === "") this.#report("lists", text, "info", "all seeds now have the same seed list", {});
    else this.#report("lists", text, "warn", message, { code: "seed-mismatch" });
  }

  #report(
    topic: string,
    state: string,
    level: Report["level"],
    message: string,
    more: Partial<Report>,
  ): void {
    if (state === (this.#states.get(topic) ?? "")) return;
    this.#states.set(topic, state);
    this.#emit({ ...more, type: "report", level, message });
  }
}

/** What a node of weight 0 waits for while it knows no cluster. */
export const NO_DATA_MEMBER =
  "no member that holds data is known, and a node of weight 0 founds no cluster: start a node with a weight above 0";
export const NOT_LISTED = "not every seed provider or name has answered yet";

/** Why a node proposes no founding. */
export function whyOnlyJoining(seeds: SeedList, options: FoundingOptions): string {
  const none = "no seed belongs to a cluster";
  if (seeds.isEmpty) return "this node may only join a cluster, and has no seeds";
  if (!seeds.isResolved) return NOT_LISTED;
  if (seeds.isProvided && options.bootstrapExpect === 0)
    return `${none}, and founding one from a seed provider needs --bootstrap-expect`;
  if (options.bootstrap === "never") return `${none}, and this node may only join one`;
  if (seeds.isProvided) return `${none}, and the seed providers do not list this node yet`;
  return `${none}, and none of ${seeds.texts.join(", ")} is this node: it will only join`;
}
