/**
 * Stands between a client of release 0.2.0 and the replicas of this node. Such a client learns of a split only with its next cluster map,
 * and cannot address a refused request again. So this node relays what a shard refuses to the shard that has the keys now.
 *
 * @see docs/decisions/0062-shard-splits.md
 */
import type { CremaError } from "../../base/errors.ts";
import type { NodeId, ShardId } from "../../base/ids.ts";
import { shardCountForOldClients } from "../../cluster/client-map.ts";
import type { AttemptSink, BatchSink, EncodedCommands } from "../../contracts/attempt.ts";
import type { Member } from "../../contracts/member.ts";
import { proposeSingly } from "../../replica/batched-requests.ts";
import type { Replicas } from "../../replica/shard-service.ts";
import type { RequestTarget } from "../../routing/forwarding.ts";
import type { Router } from "../../routing/router.ts";
import { mergeOf, ownerOf } from "../../routing/splits/replan.ts";
import type { LogOp, SessionOp } from "../../shard/log-op.ts";
import type { ScanQuery } from "../../shard/queries/keyspace.ts";
import type { Query } from "../../shard/query.ts";
import {
  ErrorReply,
  FAULTS,
  isMisplaced,
  isShardSplit,
  MISPLACED_BEFORE,
  type Reply,
  refusal,
} from "../../shard/reply.ts";
import { ANY_SHARD_COUNT } from "../../shard/split/split-routing.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { ByteReader } from "../../wire/byte-reader.ts";
import { ByteWriter } from "../../wire/byte-writer.ts";
import { decodeSessionOp, encodeSessionOp } from "../../wire/log-op-codec.ts";
import { type Outcome, RelayedWrites } from "./relayed-writes.ts";

/** Such a client fetches the map every 5 s. */
const MAP_REFRESH_MS = 6_000;
/** A relayed blocking command that finds nothing is answered after this time, and the client sends it again. */
const POLL_MS = 100;

const SPLITTING = refusal(
  "TRYAGAIN the shards have just been split, and this client may not know yet: nothing was changed",
);

export interface RelayingNode extends Pick<Member, "clock" | "control" | "nodeId" | "options"> {
  readonly shards: Replicas;
  readonly router: Router;
}

export class OldClientRequests implements RequestTarget {
  /** Open connections of such clients. */
  connections = 0;
  readonly #node: RelayingNode;
  readonly #writes: RelayedWrites;
  #doublingSeenMs = Number.NEGATIVE_INFINITY;
  #shardCount = 0;

  constructor(node: RelayingNode, calls: Rpc) {
    this.#node = node;
    this.#writes = new RelayedWrites(node.clock, calls);
  }

  /** Called ten times a second. */
  look(): void {
    this.#noteLayout();
    this.#writes.forgetOld();
  }

  /** Whether such a client may still route by fewer shards than there are, or by more than exist. */
  get mayBeOutdated(): boolean {
    this.#noteLayout();
    return this.#node.clock.nowMs() - this.#doublingSeenMs < MAP_REFRESH_MS;
  }

  /** @see shardCountForOldClients */
  get hasOneShard(): boolean {
    const { map } = this.#node.control;
    return map !== null && shardCountForOldClients(map) !== map.shardCount;
  }

  propose(shard: ShardId, command: Uint8Array, sink: AttemptSink): void {
    const { shards } = this.#node;
    const sent = decodeSessionOp(new ByteReader(command));
    if (sent.command.type === "open-session" && shards.newestShardCount > 0) {
      const writer = new ByteWriter(64);
      encodeSessionOp(writer, { ...sent, command: { ...sent.command, shardCount: ANY_SHARD_COUNT } });
      shards.propose(shard, writer.view(), sink);
    } else if (concernsShard(sent.command, null) && this.mayBeOutdated) {
      sink.answered(SPLITTING, 0);
    } else {
      shards.propose(
        shard,
        command,
        intercepted(sink, (reply, index) => this.#written(shard, sent, reply, index, sink)),
      );
    }
  }

  proposeBatch(shard: ShardId, commands: EncodedCommands, sink: BatchSink): void {
    proposeSingly(this, shard, commands, sink);
  }

  read(shard: ShardId, query: Query, sink: AttemptSink): void {
    this.#node.shards.read(shard, query, this.#readSink(shard, query, sink));
  }

  readBatch(shard: ShardId, queries: readonly Query[], sink: BatchSink): void {
    for (const query of queries) this.read(shard, query, sink.split());
  }

  answerHere(shard: ShardId, query: Query, floor: number, sink: AttemptSink): void {
    this.#node.shards.answerHere(shard, query, floor, this.#readSink(shard, query, sink));
  }

  #noteLayout(): void {
    const { clock, control, shards } = this.#node;
    const count = Math.max(control.map?.shardCount ?? 0, shards.newestShardCount);
    if (control.map?.split?.isDoubling === true || (this.#shardCount !== 0 && count !== this.#shardCount))
      this.#doublingSeenMs = clock.nowMs();
    this.#shardCount = count;
  }

  #readSink(shard: ShardId, query: Query, sink: AttemptSink): AttemptSink {
    return intercepted(sink, (reply, index) => {
      const isWhole = concernsShard(null, query);
      const answer = (relayed: Reply): void => sink.answered(relayed, index);
      if (isWhole && this.mayBeOutdated) answer(SPLITTING);
      else if (query.type === "scan" && this.hasOneShard) this.#scanAll(query, answer);
      else if (isWhole ? this.hasOneShard : isMisplaced(reply) && this.#hasMoved(shard, null, query))
        this.#relay(shard, null, query, (outcome) => answer(outcome === undefined ? SPLITTING : outcome));
      else answer(reply);
    });
  }

  #written(
    shard: ShardId,
    { session, sequence, command }: SessionOp,
    reply: Reply,
    index: number,
    sink: AttemptSink,
  ): void {
    const name = `${shard}:${session}:${sequence}`;
    const isRepeated = reply instanceof ErrorReply && reply.text === MISPLACED_BEFORE.text;
    const isStep = command.type === "prepare" || command.type === "commit";
    // After `session-expired` the client opens a new session, and sends the command again.
    if (isShardSplit(reply)) sink.answered(FAULTS["session-expired"], index);
    else if (!(isRepeated || isMisplaced(reply)) || isStep || !this.#hasMoved(shard, command, null))
      sink.answered(reply, index);
    else {
      const outcome = isRepeated
        ? this.#writes.find(name, this.#formerLeaders(shard))
        : this.#writes.run(name, (ended) => this.#relayWrite(shard, command, ended));
      // Without a reply the client repeats the write, and reports an ambiguous error at its deadline.
      void outcome.then((relayed) =>
        relayed === undefined ? sink.dropped("unknown") : sink.answered(relayed, index),
      );
    }
  }

  #formerLeaders(shard: ShardId): readonly NodeId[] {
    const { shards, nodeId } = this.#node;
    const { voters = [], votersOutgoing = [] } = shards.group(shard)?.raft.configuration ?? {};
    return [...new Set([...voters, ...votersOutgoing])].filter((node) => node !== nodeId);
  }

  #relayWrite(shard: ShardId, command: LogOp, ended: (outcome: Outcome) => void): void {
    if (command.type === "wait") {
      const { owner: _, ticket: __, ...call } = command;
      const endOrPause = (outcome: Outcome): unknown =>
        outcome === null ? this.#node.clock.setTimer(POLL_MS, () => ended(null)) : ended(outcome);
      this.#relay(shard, { ...call, type: "call" }, null, endOrPause);
    } else this.#relay(shard, command, null, ended);
  }

  /** False for a key that a placement rule has put elsewhere. */
  #hasMoved(shard: ShardId, command: LogOp | null, query: Query | null): boolean {
    const { router } = this.#node;
    if (this.hasOneShard) return true;
    return ownerOf({ shard, command, query }, router.shardMap, router.commands) !== shard;
  }

  #relay(
    shard: ShardId,
    command: LogOp | null,
    query: Query | null,
    answer: (outcome: Outcome) => void,
  ): void {
    const { router, clock, options } = this.#node;
    const kind = command === null ? "read" : "write";
    const fail = (error: CremaError): void =>
      answer(error.ambiguous ? undefined : refusal(`TRYAGAIN ${error.message}`));
    const deadlineMs = clock.nowMs() + options.requestTimeoutMs;
    const request = { kind, shard, command, query, deadlineMs, sink: { reply: answer, fail } } as const;
    router.relay(request, this.hasOneShard ? 1 : 0);
  }

  /** The position of the client's scan is a cursor over all shards. */
  #scanAll(query: ScanQuery, answer: (reply: Reply) => void): void {
    const { router, options } = this.#node;
    const { shard, position } = router.shardMap.parseCursor(BigInt(query.position)) ?? {
      shard: router.shardMap.first,
      position: 0,
    };
    router.read(shard, { ...query, position }, "linearizable", options.requestTimeoutMs, {
      reply(reply) {
        if (reply instanceof ErrorReply) {
          answer(reply);
          return;
        }
        const [reached, keys] = reply as readonly [number, Reply];
        const next = reached === 0 ? router.shardMap.next(shard) : shard;
        const cursor = next === null ? 0 : Number(router.shardMap.formatCursor(next, reached));
        answer(
          Number.isSafeInteger(cursor)
            ? [cursor, keys]
            : refusal("ERR this scan needs a client of release 0.3.0"),
        );
      },
      fail: (error) => answer(refusal(`TRYAGAIN ${error.message}`)),
    });
  }
}

/** Whether the request concerns all keys of its shard, so that the client sends it to every shard that it knows. */
function concernsShard(command: LogOp | null, query: Query | null): boolean {
  return query?.type === "scan" || mergeOf({ command, query }) !== undefined;
}

function intercepted(sink: AttemptSink, answered: AttemptSink["answered"]): AttemptSink {
  return {
    answered,
    dropped: (why) => sink.dropped(why),
    get isGone() {
      return sink.isGone === true;
    },
  };
}
