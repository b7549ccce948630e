/**
 * Finds out whether a child exists already, before a parent that was recovered by force splits it off. The recovery may have set the
 * parent back behind that split. A child that has survived must not be founded twice, and one that was lost gets the parent's keys.
 */

import type { Survey } from "../../fleet/cluster/recovery/recovery.ts";
import type { Member } from "../../fleet/member/member.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { groupOfShard, type ShardId } from "../../foundation/base/ids.ts";

/** A child is `unknown` if no member that responds has a replica, but not all respond. */
export type ChildState = "exists" | "absent" | "unknown";

type Listener = (state: ChildState) => void;

export class ChildSearch {
  readonly #node: Pick<Member, "clock" | "control" | "log">;
  #waiting = new Map<ShardId, Listener>();
  /** The earliest time of the next survey. It is infinite while one runs. */
  #nextSurveyMs = 0;

  constructor(node: Pick<Member, "clock" | "control" | "log">) {
    this.#node = node;
  }

  /** Queues a search for `child`. `listener` gets the result of a survey that begins after this call. */
  find(child: ShardId, listener: Listener): void {
    this.#waiting.set(child, listener);
  }

  /** Starts one survey for all children that wait. */
  startSurvey(): void {
    const { clock, control, log } = this.#node;
    if (this.#waiting.size === 0 || clock.nowMs() < this.#nextSurveyMs) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    const batch = this.#waiting;
    this.#waiting = new Map();
    control.recovery.survey().then(
      (survey) => this.#report(batch, survey),
      (error: unknown) => {
        log("debug", `the search for the children of recovered shards failed, retrying: ${String(error)}`);
        this.#waiting = new Map([...batch, ...this.#waiting]);
        this.#nextSurveyMs = clock.nowMs() + RETRY_MS.outage;
      },
    );
  }

  #report(batch: ReadonlyMap<ShardId, Listener>, { answers, plan }: Survey): void {
    const isComplete = plan.lost.length === 0;
    this.#nextSurveyMs = isComplete ? 0 : this.#node.clock.nowMs() + RETRY_MS.outage;
    const replicas = [...answers.values()].flatMap((facts) => facts.replicas);
    const filled = new Set(replicas.flatMap(({ group, voters }) => (voters.length > 0 ? group : [])));
    for (const [child, listener] of batch)
      listener(filled.has(groupOfShard(child)) ? "exists" : isComplete ? "absent" : "unknown");
  }
}
