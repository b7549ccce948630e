/**
 * Finds out whether a linearizable read has returned the state at the moment when it was sent. Before the read, the router notes a revision
 * that the shard has reached: the *mark*. If the keys have not changed between the mark and the reply, the reply was current all that time.
 * Reads that were sent to several shards in parallel, and pass this check, are therefore in the order in which they were sent.
 * @see docs/decisions/0083-order-across-shards.md
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReadChecker, RequestApi } from "../contracts/request-api.ts";
import type { Lanes } from "./lanes.ts";
import type { RouterDeps } from "./router-deps.ts";

/** A state that a shard has reached. */
export interface ShardPosition {
  readonly index: number;
  readonly revision: number;
}

const BEGINNING: ShardPosition = Object.freeze({ index: 0, revision: 0 });

export class ReadChecks implements ReadChecker {
  readonly #node: Pick<RouterDeps, "shards">;
  readonly #lanes: Lanes;
  readonly #router: Pick<RequestApi, "read">;
  /** The position in the latest reply of each shard that has reported one. */
  readonly #reported = new Map<ShardId, ShardPosition>();

  constructor(node: Pick<RouterDeps, "shards">, lanes: Lanes, router: Pick<RequestApi, "read">) {
    this.#node = node;
    this.#lanes = lanes;
    this.#router = router;
  }

  /** Returns the newest position of `shard` that this node knows of. */
  positionOf(shard: ShardId): ShardPosition {
    const reported = this.#reported.get(shard) ?? BEGINNING;
    const cache = this.#replicaOf(shard);
    if (cache === undefined || cache.appliedIndex < reported.index) return reported;
    return { index: cache.appliedIndex, revision: cache.revision };
  }

  /** Records the position in a reply. It may be lower than the last one, because a forced recovery can discard entries. */
  noteReported(shard: ShardId, position: ShardPosition): void {
    this.#reported.set(shard, position);
  }

  markOf(shard: ShardId): number {
    const revision = this.#replicaOf(shard)?.revision;
    return Math.max(revision ?? 0, this.#reported.get(shard)?.revision ?? 0);
  }

  isShardUnchanged(shard: ShardId, mark: number): boolean {
    const { highestReadIndex } = this.#lanes.of(shard);
    const cache = this.#replicaOf(shard);
    if (cache === undefined || cache.appliedIndex < highestReadIndex) return false;
    return (
      cache.revision === mark && (cache.nextExpiryMs() ?? Number.POSITIVE_INFINITY) > cache.machineTimeMs
    );
  }

  checkKeys(
    shard: ShardId,
    keys: readonly string[],
    mark: number,
    timeoutMs: number,
    done: (areUnchanged: boolean) => void,
  ): void {
    const lane = this.#lanes.of(shard);
    const cache = this.#replicaOf(shard);
    if (cache !== undefined && cache.appliedIndex >= lane.highestReadIndex) {
      done(isUnchanged(mark, cache.revision, cache.lastChangeOf(keys)));
      return;
    }
    this.#router.read(shard, { type: "last-change", keys }, "linearizable", timeoutMs, {
      reply: (reply: Reply) => {
        if (!Array.isArray(reply)) {
          done(false);
          return;
        }
        const [revision, lastChange] = reply.map(Number) as [number, number];
        this.noteReported(shard, { index: lane.lastReadIndex, revision });
        done(isUnchanged(mark, revision, lastChange));
      },
      // The caller repeats the later reads, which report the failure if it lasts.
      fail: () => done(false),
    });
  }

  #replicaOf(shard: ShardId): CacheMachine | undefined {
    const cache = this.#node.shards.machine(shard)?.cache;
    return cache?.appliedIndex === 0 ? undefined : cache;
  }
}

/** Whether keys are as they were at `mark`. A shard whose `revision` is below the mark has another history. */
export function isUnchanged(mark: number, revision: number, lastChange: number): boolean {
  return lastChange <= mark && mark <= revision;
}
