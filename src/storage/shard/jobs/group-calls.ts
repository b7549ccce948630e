/**
 * Changes one stream group by Redis commands, as a script would. Replicas, change streams and keyspace events therefore need to know nothing
 * about jobs. After a refusal all further calls are skipped.
 */
import type { Stream } from "../../store/collections/stream.ts";
import type { PendingEntry } from "../../store/collections/stream-groups.ts";
import { idText, type StreamId } from "../../store/collections/stream-id.ts";
import { applyLogOp } from "../apply-log-op.ts";
import { callOp } from "../ops/call.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { GroupWorkOp } from "./group-work.ts";
import { streamAt } from "./stream-at.ts";

export class GroupCalls {
  readonly op: GroupWorkOp;
  /** The wall-clock time of the shard. */
  readonly nowMs: number;
  refusal: ErrorReply | null = null;
  readonly #shard: ShardState;
  readonly #index: number;
  readonly #moves = new Map<StreamId, readonly [consumer: string, deliveries: number]>();
  #stream: Stream | null = null;

  constructor(shard: ShardState, op: GroupWorkOp, index: number) {
    this.#shard = shard;
    this.#index = index;
    this.op = op;
    this.nowMs = shard.clockMarks === null ? op.atMs : shard.epochMs + Math.floor(shard.machineTimeMs);
  }

  /** The stream, which must exist. It is valid until the next call. */
  get stream(): Stream {
    this.#stream ??= streamAt(this.#shard, this.op.key) as Stream;
    return this.#stream;
  }

  call(args: readonly string[]): Reply {
    if (this.refusal !== null) return null;
    const reply = applyLogOp(callOp, this.#shard, { type: "call", args, atMs: this.nowMs }, this.#index);
    this.#stream = null;
    if (reply instanceof ErrorReply) this.refusal = reply;
    return reply;
  }

  pendingOf(consumer: string, count: number, from: StreamId = ""): PendingEntry[] {
    return this.stream.groups.pending(this.op.group, { consumer, from }, count);
  }

  acknowledge(ids: readonly string[], removes: boolean): void {
    const { key, group } = this.op;
    if (ids.length === 0) return;
    this.call(
      removes
        ? ["xackdel", key, group, "ACKED", "IDS", String(ids.length), ...ids]
        : ["xack", key, group, ...ids],
    );
  }

  /** Plans to give a pending entry to `consumer`. One that was deleted from the stream is acknowledged instead. */
  move(id: StreamId, consumer: string, deliveries: number): void {
    this.#moves.set(id, [consumer, deliveries]);
  }

  /** Applies the planned moves, with one call for each owner and count. */
  flush(): void {
    const batches = Map.groupBy(this.#moves, ([, [consumer, deliveries]]) => `${deliveries} ${consumer}`);
    this.#moves.clear();
    for (const [target, moves] of batches) {
      const space = target.indexOf(" ");
      // The idle time is negative because the sender of an earlier Redis command may have had a clock that is ahead.
      const claim = [
        "xclaim",
        this.op.key,
        this.op.group,
        target.slice(space + 1),
        String(-Number.MAX_SAFE_INTEGER),
      ];
      this.call([
        ...claim,
        ...moves.map(([id]) => idText(id)),
        "RETRYCOUNT",
        target.slice(0, space),
        "JUSTID",
      ]);
    }
  }

  forgetIfEmpty(consumer: string): void {
    const { key, group } = this.op;
    if (
      this.stream.groups.findConsumer(group, consumer) !== undefined &&
      this.pendingOf(consumer, 1).length === 0
    )
      this.call(["xgroup", "DELCONSUMER", key, group, consumer]);
  }
}
