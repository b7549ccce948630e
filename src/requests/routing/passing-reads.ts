/**
 * Finds the reads that may pass the delayed writes of their lane. A read of a Redis connection must not pass an earlier request of that
 * connection. Requests without such an origin are ordered by their keys.
 */
import { GUARD_PREFIX } from "../../foundation/base/computed-keys.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import { keysOf } from "../../storage/shard/transactions/keys-of.ts";
import { WrittenKeys } from "../replica/leases/written-keys.ts";
import type { BatchQueue } from "./batches/batch-queue.ts";
import type { RequestBatch } from "./batches/request-batch.ts";
import type { PendingRequest } from "./pending-request.ts";

/** The most keys of writes that are remembered. */
const KNOWN_KEYS_MAX = 200_000;

export class PassingReads {
  readonly #pending: BatchQueue;
  readonly #commands: ShardCommands;
  /** The positions of the batches that have been looked at. They rise with the order of the lane. */
  readonly #positions = new WeakMap<RequestBatch, number>();
  #position = 0;
  #written = new WrittenKeys();
  readonly #lastWriteOf = new WeakMap<object, number>();
  /** The reads that have not passed, oldest first, each with the position of the last write that it must follow. */
  #waiting: { readonly read: PendingRequest; readonly follows: number }[] = [];

  constructor(pending: BatchQueue, commands: ShardCommands) {
    this.#pending = pending;
    this.#commands = commands;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Calls `send` for each read that may pass now, in order, until it returns false. `send` must not call this method. */
  pass(send: (read: PendingRequest) => boolean): void {
    this.#noteNewBatches();
    const oldest = this.#pending.first === null ? 0 : (this.#positions.get(this.#pending.first) ?? 0);
    const blocked = new Set<object | undefined>();
    let hasRoom = true;
    this.#waiting = this.#waiting.filter(({ read, follows }) => {
      if (read.finished) return false;
      const { origin } = read.sink;
      if (hasRoom && read.inFlight === 0 && follows < oldest && !blocked.has(origin)) {
        hasRoom = send(read);
        if (hasRoom) return false;
      }
      if (origin !== undefined) blocked.add(origin);
      return true;
    });
  }

  #noteNewBatches(): void {
    const added: RequestBatch[] = [];
    for (
      let batch = this.#pending.last;
      batch !== null && !this.#positions.has(batch);
      batch = batch.previous
    )
      added.push(batch);
    for (const batch of added.reverse()) {
      this.#positions.set(batch, ++this.#position);
      for (const request of batch.requests()) this.#note(request);
    }
  }

  #note(request: PendingRequest): void {
    const { origin } = request.sink;
    if (request.kind !== "write") {
      const keys = keysOf({ type: "ask", query: request.query as Query }, this.#commands);
      // A write of any key may remove a load guard.
      const byKey = this.#written.lastWriteOf(
        keys?.length && !keys.some((key) => key.startsWith(GUARD_PREFIX)) ? keys : null,
      );
      this.#waiting.push({
        read: request,
        follows: Math.max(byKey, (origin && this.#lastWriteOf.get(origin)) ?? 0),
      });
    } else if (origin !== undefined) {
      this.#lastWriteOf.set(origin, this.#position);
    } else {
      if (this.#written.size > KNOWN_KEYS_MAX) this.#forgetKeys();
      this.#written.add(
        { session: 0, sequence: 0, lowWater: 0, command: request.command as LogOp },
        this.#position,
        this.#commands,
      );
    }
  }

  /** Later reads wait for all writes so far. */
  #forgetKeys(): void {
    this.#written = new WrittenKeys();
    this.#written.addUnknown(this.#position);
  }
}
