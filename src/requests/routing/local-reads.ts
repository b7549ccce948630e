/**
 * The local reads of this node to one shard that its replica could not answer at once: there is none, or it is behind what callers of this
 * node were told. One that holds what it has still to apply needs a moment, and less than asking anybody takes.
 */

import type { Replicas } from "../replica/shard-service.ts";
import type { BatchQueue } from "./batches/batch-queue.ts";
import { CONFIRMATIONS, isLocalRead, type PendingRequest } from "./pending-request.ts";
import { ReadFloor } from "./read-floor.ts";

export class LocalReads {
  /** How new a replica must be. */
  readonly floor = new ReadFloor();
  readonly #shards: Replicas;
  /** Waiting for the replica here since the last {@link takeLate}; some may be answered. */
  #awaiting: PendingRequest[] = [];

  constructor(shards: Replicas) {
    this.#shards = shards;
  }

  /** The oldest local read in `pending` that has no attempt in flight. Any replica can answer it. */
  static oldestUnsent(pending: BatchQueue): PendingRequest | null {
    return pending.requests().find(({ kind, inFlight }) => isLocalRead(kind) && inFlight === 0) ?? null;
  }

  /** Whether `request` will be answered by the replica here, or else handed out by {@link takeLate}. */
  awaitReplica(request: PendingRequest): boolean {
    const { shard, query, kind } = request;
    const index = this.#shards.localReadIndex(shard, CONFIRMATIONS[kind], this.floor.index);
    if (query === null || index === null) return false;
    request.inFlight++;
    request.uncertain++;
    this.#awaiting.push(request);
    this.#shards.read(shard, query, request, CONFIRMATIONS[kind], index);
    return true;
  }

  /** Those that still wait: somebody else should be asked as well. */
  takeLate(): readonly PendingRequest[] {
    if (this.#awaiting.length === 0) return this.#awaiting;
    const late = this.#awaiting.filter(({ finished }) => !finished);
    this.#awaiting = [];
    return late;
  }

  /** Whether `request` may be answered by a replica that is at `index`. */
  admits(request: PendingRequest, index: number): boolean {
    if (request.confirmedFrom === 0) return this.floor.admits(index);
    this.floor.confirmed(index, request.confirmedFrom);
    return true;
  }
}
