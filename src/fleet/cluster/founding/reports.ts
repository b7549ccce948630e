/**
 * What the founding tells people: each thing once, and again only when it has changed.
 */
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { FoundingAction, FoundingOptions, FoundingResponder } from "./messages.ts";
import type { SeedList } from "./seed-list.ts";

/** A founding that goes well is over before this: what it waits for meanwhile is not worth a line. */
const QUIET_MS = 1_000;

export class FoundingReports {
  readonly #emit: (report: FoundingAction) => void;
  readonly #startedMs: number;
  readonly #unreachable = new Set<string>();
  #waiting: string | null = null;
  #mismatch = "";
  #owner: ClusterId | null = null;

  constructor(nowMs: number, emit: (report: FoundingAction) => void) {
    this.#emit = emit;
    this.#startedMs = nowMs;
  }

  /** No address behind `seed` answers. */
  unreachable(seed: Address, reason: string): void {
    const text = formatAddress(seed);
    if (this.#unreachable.has(text)) return;
    this.#unreachable.add(text);
    const message = `seed ${text} cannot be reached: ${reason}`;
    this.#emit({ type: "report", level: "warn", code: "seed-unreachable", seed, message });
  }

  reachable(seeds: readonly Address[]): void {
    for (const seed of seeds) {
      const text = formatAddress(seed);
      if (!this.#unreachable.delete(text)) continue;
      this.#emit({
        type: "report",
        level: "info",
        code: "seed-reachable",
        seed,
        message: `seed ${text} is reachable`,
      });
    }
  }

  /** The address of this node belongs to a cluster, as the member at `from` says. */
  owned(from: Address, clusterId: ClusterId): void {
    if (this.#owner === clusterId) return;
    this.#owner = clusterId;
    const message =
      `cluster ${clusterId} expects a member at this address, according to ${formatAddress(from)}: ` +
      "joining it instead of founding a new cluster (use --bootstrap force to override)";
    this.#emit({ type: "report", level: "info", message });
  }

  /** What stands between this node and a cluster. */
  waiting(message: string): void {
    if (message === this.#waiting) return;
    this.#waiting = message;
    this.#emit({ type: "report", level: "info", code: "waiting", message });
  }

  /** As {@link waiting}, but quiet while a founding may simply be under way. */
  waitingAt(nowMs: number, obstacle: () => string | null): void {
    if (nowMs - this.#startedMs < QUIET_MS) return;
    const message = obstacle();
    if (message !== null) this.waiting(`waiting: ${message}`);
  }

  /** Nodes at seed addresses that would found by another list than `own`. */
  mismatches(others: readonly FoundingResponder[], own: readonly string[]): void {
    const lists = others.map(
      ({ identity, seeds }) => `${formatAddress(identity.address)} has [${seeds.join(", ")}]`,
    );
    const text = lists.sort().join("; ");
    if (text === this.#mismatch) return;
    this.#mismatch = text;
    if (text === "") {
      this.#emit({ type: "report", level: "info", message: "all seeds now have the same seed list" });
      return;
    }
    const message =
      "CREMA_SEED_MISMATCH: cannot found a cluster while seed lists differ: this node " +
      `has [${own.join(", ")}], ${text}. Give every founding node the same list`;
    this.#emit({ type: "report", level: "warn", code: "seed-mismatch", message });
  }
}

/** What a node of weight 0 waits for while it knows no cluster. */
export const NO_DATA_MEMBER =
  "no member that holds data is known, and a node of weight 0 founds no cluster: start a node with a weight above 0";

/** Why a node proposes no founding. `isListed`: all its providers have answered. */
export function whyOnlyJoining(seeds: SeedList, options: FoundingOptions, isListed: boolean): string {
  const none = "no seed belongs to a cluster";
  if (seeds.isEmpty) return "this node may only join a cluster, and has no seeds";
  if (!isListed) return "not every seed provider has answered yet";
  if (seeds.isProvided && options.bootstrapExpect === 0)
    return `${none}, and founding one from a seed provider needs --bootstrap-expect`;
  if (options.bootstrap === "never") return `${none}, and this node may only join one`;
  if (seeds.isProvided) return `${none}, and the seed providers do not list this node yet`;
  return `${none}, and none of ${seeds.texts.join(", ")} is this node: it will only join`;
}
