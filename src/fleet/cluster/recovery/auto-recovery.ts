/**
 * `--auto-recover`: the leader of the system group recovers shards that have lacked a majority for the configured time. It never forces the
 * system group, so only the side of a partition that holds that group's majority can act. This file decides when; `Recovery.runAsLeader`
 * does it. The time counts on one leader, so a change of leader only delays a recovery.
 * @see docs/decisions/0015-forced-recovery.md
 */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { type ClusterMap, findMember } from "../cluster-map.ts";
import { holdersIn } from "../holders.ts";
import type { SystemGroup } from "../system-group.ts";
import { ballotOf, type Recovery, type Survey } from "./recovery.ts";
import { RecoveryLoop } from "./recovery-loop.ts";
import { type RecoveryStep, withData } from "./recovery-plan.ts";

const CHECK_EVERY_MS = 500;
/** The pause after a survey that found every shard able to elect a leader, unless the unreachable members change. */
const QUIET_MS = 30_000;

export interface AutoRecoveryDeps {
  readonly afterMs: number;
  readonly clock: Clock;
  readonly gossip: Pick<Gossip, "member">;
  readonly system: Pick<SystemGroup, "isLeader">;
  readonly recovery: Pick<Recovery, "survey" | "runAsLeader">;
  readonly map: () => ClusterMap | null;
  readonly warn: (text: string) => void;
}

export class AutoRecovery {
  readonly #deps: AutoRecoveryDeps;
  /** The time when each loss was first found, in an unbroken series of surveys. @see lossOf */
  #lostSinceMs: ReadonlyMap<string, number> = new Map();
  /** The last survey that found nothing to do. */
  #quiet = { ballot: 0, absent: "", atMs: 0 };
  readonly #loop: RecoveryLoop;

  constructor(deps: AutoRecoveryDeps) {
    this.#deps = deps;
    this.#loop = new RecoveryLoop({
      clock: deps.clock,
      warn: deps.warn,
      intervalMs: CHECK_EVERY_MS,
      check: () => this.#check(),
    });
  }

  close(): void {
    this.#loop.close();
  }

  async #check(): Promise<void> {
    const { afterMs, clock, system, recovery, warn } = this.#deps;
    const map = this.#deps.map();
    if (map === null || !system.isLeader) {
      this.#lostSinceMs = new Map();
      return;
    }
    // A ballot that this node has not checked may be a recovery whose coordinator died.
    const situation = { ballot: ballotOf(map.version), absent: this.#absentMembers(map).join() };
    const isKnown = situation.ballot === this.#quiet.ballot && this.#lostSinceMs.size === 0;
    const isRecent = situation.absent === this.#quiet.absent && clock.nowMs() - this.#quiet.atMs < QUIET_MS;
    if (isKnown && (situation.absent === "" || isRecent)) return;

    const survey = await recovery.survey();
    const { steps, lost, obstacle } = survey.plan;
    const nowMs = clock.nowMs();
    const before = this.#lostSinceMs;
    this.#lostSinceMs = new Map(steps.map(lossOf).map((loss) => [loss, before.get(loss) ?? nowMs]));
    // A leader that has lost its followers takes a moment to step down.
    const mayStillLoseLeader = lost.some((node) => findMember(survey.map, node)?.state === "alive");
    if (steps.length === 0 && !mayStillLoseLeader) this.#quiet = { ...situation, atMs: nowMs };
    if (steps.length === 0 || this.#loop.isClosed) return;
    if (steps.some((step) => !before.has(lossOf(step))))
      warn(
        `${steps.length} shards have lost their majority: recovering them in ${afterMs / 1_000} s unless their nodes return`,
      );
    const isOverdue = [...this.#lostSinceMs.values()].every((sinceMs) => nowMs - sinceMs >= afterMs);
    if (!isOverdue || obstacle !== null || !givesUpOnlyTheDead(survey)) return;
    warn(
      `automatic recovery of ${steps.length} shards; removing the lost nodes: ${lost.join(" ") || "none"}`,
    );
    await recovery.runAsLeader(survey);
  }

  #absentMembers(map: ClusterMap): readonly NodeId[] {
    return holdersIn(map).flatMap(({ nodeId }) => {
      const state = this.#deps.gossip.member(nodeId)?.state;
      return state === "alive" || state === "suspect" ? [] : nodeId;
    });
  }
}

/** Returns a key for a shard and its surviving voters. If another voter goes silent, the key changes and the wait restarts. */
function lossOf({ group, answering }: RecoveryStep): string {
  return `${group} ${answering.join()}`;
}

/** Whether each unresponsive member, which a recovery removes, was awaited by a lost shard or has had its `--dead-grace`. */
function givesUpOnlyTheDead({ map, plan }: Survey): boolean {
  return withData(map, plan.lost).every(
    (node) =>
      findMember(map, node)?.state !== "alive" || plan.steps.some(({ voters }) => voters.includes(node)),
  );
}
