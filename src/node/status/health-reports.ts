/**
 * What only a member itself can notice: that it stays unready, or that its links are blocked or relayed. The status and safe-to-stop ask
 * all members, so that their verdicts agree with each member's `/readyz`, whichever node is asked.
 */
import { SINCE } from "../../base/cluster-version.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Relays } from "../../transport/relay/relays.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { askMembers } from "./ask-members.ts";
import type { ServingMember } from "./member-health.ts";
import type { PortWatch } from "./port-watch.ts";
import { notReadyReason } from "./readiness.ts";

const CALL = Object.freeze({ method: "node.health", needs: SINCE.relays });
/** A failover makes members unready for less than this. */
const UNREADY_MS_MIN = 5_000;

/** What a member reports of itself. */
export interface HealthReport {
  /** Why it has been unready for longer than a failover takes; else null. */
  readonly unready: string | null;
  readonly linkProblems: readonly string[];
  /** The ids of the members that relay its links. */
  readonly relays: readonly string[];
}

/** A member that watches its links. */
export interface LinkWatchingMember extends ServingMember {
  readonly relays: Relays;
  readonly portWatch: PortWatch;
}

/** Serves this node's report, and gathers those of the others. */
export class HealthReports {
  readonly #node: LinkWatchingMember;
  readonly #calls: Rpc;
  #unreadySinceMs: number;

  constructor(node: LinkWatchingMember, calls: Rpc) {
    this.#node = node;
    this.#calls = calls;
    this.#unreadySinceMs = node.clock.nowMs();
    calls.handle(CALL.method, () => this.#own());
  }

  /** This node has become ready, or unready. */
  readinessChanged(isReady: boolean): void {
    this.#unreadySinceMs = isReady ? Number.POSITIVE_INFINITY : this.#node.clock.nowMs();
  }

  /** Of this node, and of the living members that respond. */
  async gather(): Promise<ReadonlyMap<NodeId, HealthReport>> {
    const responses = await askMembers(this.#node, this.#calls, CALL);
    const reports = new Map(responses.map(([member, response]) => [member, reportIn(response)]));
    return reports.set(this.#node.nodeId, this.#own());
  }

  #own(): HealthReport {
    const { clock, lifecycle, portWatch, relays } = this.#node;
    const isLasting = !lifecycle.isEnding && clock.nowMs() - this.#unreadySinceMs >= UNREADY_MS_MIN;
    return {
      unready: isLasting ? notReadyReason(this.#node) : null,
      linkProblems: [...portWatch.problems(), ...relays.problems()],
      relays: relays.inUse,
    };
  }
}

function reportIn(response: unknown): HealthReport {
  const { unready, linkProblems, relays } = (response ?? {}) as Record<string, unknown>;
  return {
    unready: typeof unready === "string" ? unready : null,
    linkProblems: stringsIn(linkProblems),
    relays: stringsIn(relays),
  };
}

function stringsIn(list: unknown): readonly string[] {
  return Array.isArray(list) ? list.filter((item) => typeof item === "string") : [];
}
