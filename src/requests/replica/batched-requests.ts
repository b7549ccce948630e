/** Serves a batch of requests at the shard's leader: as a unit in the usual case, and otherwise one by one with the same outcomes. */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { ReadSink } from "../../consensus/host/state-machine.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteViews } from "../../foundation/encoding/byte-views.ts";
import type { AttemptSink, BatchSink, EncodedCommands } from "../../requests/contracts/attempt.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { decodeSessionOp, mayTakeLong, scriptNameOfEncoded } from "../../storage/shard-codec/log-op-codec.ts";
import { answerConfirmed } from "./confirmed-reads.ts";
import type { ShardMachine } from "./shard-machine.ts";

/** The methods of `ShardService` that a batch uses. */
export interface SingleRequests {
  group(shard: ShardId): RaftGroup<Reply> | undefined;
  machine(shard: ShardId): ShardMachine | undefined;
  propose(shard: ShardId, command: Uint8Array, sink: AttemptSink): void;
  answers(query: Query): void;
}

const NO_SHARES: readonly number[] = [];

/**
 * Returns the share of a log entry that each command takes, or an empty list if their sizes say all. Returns null if one of them needs more
 * of the leader than this estimate, so that they must be proposed singly. A request for a lock does while the shard lacks its token era.
 */
export function entrySharesOf(
  cache: CacheMachine,
  bytes: Uint8Array,
  ends: readonly number[],
  hasTokenEra: boolean,
): readonly number[] | null {
  let shares: number[] | null = null;
  for (let at = 0, start = 0; at < ends.length; start = ends[at++] as number) {
    if (!mayTakeLong(bytes, start)) continue;
    shares ??= ends.map(() => 0);
    const script = scriptNameOfEncoded(bytes, start);
    if (script !== null) {
      shares[at] = cache.entryShareOfScript(script);
      continue;
    }
    const { command } = decodeSessionOp(new ByteReader(bytes, start), bytes);
    if ((command.type === "acquire-lock" && !hasTokenEra) || cache.amplifiedBytesOf(command) > 0) return null;
    shares[at] = cache.entryShareOf(command);
  }
  return shares ?? NO_SHARES;
}

export function proposeSingly(
  service: Pick<SingleRequests, "propose">,
  shard: ShardId,
  commands: EncodedCommands,
  sink: BatchSink,
): void {
  const { bytes, ends, count } = commands;
  const views = new ByteViews(bytes);
  for (let at = 0; at < count; at++)
    service.propose(
      shard,
      views.of(at === 0 ? 0 : (ends[at - 1] as number), ends[at] as number),
      sink.split(),
    );
}

/** Whether `query` is one of the frequent reads of named keys. */
export function isKeyRead({ type }: Query): boolean {
  return (
    isGet(type) ||
    type === "last-change" ||
    type === "call" ||
    type === "get-many" ||
    type === "marked-get-many" ||
    type === "exists"
  );
}

/** Whether `type` is a plain GET, of which even a whole batch is little work. */
export function isGet(type: Query["type"]): boolean {
  return type === "get" || type === "get-versioned";
}

/** Reads that share one response. Unless all are GETs, each is granted by itself, so that a turn can end between them. */
export class BatchRead implements ReadSink {
  readonly #service: SingleRequests;
  readonly #shard: ShardId;
  readonly #queries: readonly Query[];
  readonly #sink: BatchSink;
  readonly #readSingly: (query: Query, sink: AttemptSink) => void;
  readonly #perGrant: number;
  #next = 0;

  /** `readSingly` answers a query whose read has been granted and that may have to wait. */
  constructor(
    service: SingleRequests,
    shard: ShardId,
    queries: readonly Query[],
    sink: BatchSink,
    readSingly: (query: Query, sink: AttemptSink) => void,
  ) {
    this.#service = service;
    this.#shard = shard;
    this.#queries = queries;
    this.#sink = sink;
    this.#readSingly = readSingly;
    this.#perGrant = queries.every(({ type }) => isGet(type)) ? queries.length : 1;
  }

  start(group: RaftGroup<Reply>): void {
    for (let left = this.#queries.length; left > 0; left -= this.#perGrant) group.read(this);
  }

  granted(): void {
    const group = this.#service.group(this.#shard);
    const machine = this.#service.machine(this.#shard);
    if (group === undefined || machine === undefined || !group.isReadyLeader) {
      this.dropped("not-leader");
      return;
    }
    const nowMs = group.machineClock.nowMs();
    const { cache } = machine;
    for (let left = this.#perGrant; left > 0; left--) {
      const query = this.#queries[this.#next++] as Query;
      this.#service.answers(query);
      const reply = answerConfirmed(cache, query, nowMs);
      if (reply === undefined) this.#readSingly(query, this.#sink.split());
      else this.#sink.answered(reply, cache.appliedIndex);
    }
  }

  dropped(why: "not-leader"): void {
    for (let left = this.#perGrant; left > 0; left--) {
      this.#next++;
      this.#sink.dropped(why);
    }
  }
}
