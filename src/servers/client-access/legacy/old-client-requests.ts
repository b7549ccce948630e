/**
 * Stands between a client of release 0.2.0 and the replicas of this node. Such a client learns of a split only with its next cluster map,
 * and cannot address a refused request again. So this node relays what a shard refuses to the shard that has the keys now.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */

import { mapForClient } from "../../../fleet/cluster/client-map.ts";
import { servingVersion } from "../../../fleet/cluster/split-commands.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { SINCE, type VersionGate } from "../../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { type GroupId, groupOfShard, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { IDLE, SOON, type Tasks } from "../../../foundation/scheduler/tasks.ts";
import { shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type {
  AttemptFailure,
  AttemptSink,
  BatchSink,
  EncodedCommands,
} from "../../../requests/contracts/attempt.ts";
import { proposeSingly } from "../../../requests/replica/batched-requests.ts";
import type { Replicas } from "../../../requests/replica/shard-service.ts";
import type { RequestTarget } from "../../../requests/routing/forwarding.ts";
import type { Router } from "../../../requests/routing/router.ts";
import { mergeOf, ownerOf } from "../../../requests/routing/splits/replan.ts";
import type { LogOp, SessionOp } from "../../../storage/shard/log-op.ts";
import type { ScanQuery } from "../../../storage/shard/queries/keyspace.ts";
import type { Query } from "../../../storage/shard/query.ts";
import {
  ErrorReply,
  FAULTS,
  isMisplaced,
  isShardSplit,
  MISPLACED,
  MISPLACED_BEFORE,
  type Reply,
  refusal,
} from "../../../storage/shard/reply.ts";
import { ANY_SHARD_COUNT } from "../../../storage/shard/sessions/session.ts";
import { isRouted } from "../../../storage/shard/split/split-routing.ts";
import { decodeSessionOp, encodeSessionOp } from "../../../storage/shard-codec/log-op-codec.ts";
import { OldClientLoads } from "./old-client-loads.ts";
import { type Outcome, RelayedWrites } from "./relayed-writes.ts";

const LEADER_POLL_MS = 5;
const LEADER_WAIT_MS_MAX = 3_000;

interface LeaderWaitDeps extends Pick<Member, "clock" | "leaders" | "nodeId"> {
  readonly shards: Replicas;
}

/**
 * Delays a `not-leader` refusal until it can name the next leader. A client of release 0.2.0 needs that for a shard that its map no
 * longer lists: it knows no other replica to ask.
 *
 * Calls `refuse` once this node knows who leads `shard`, or has waited in vain.
 */
function whenLeaderKnown(node: LeaderWaitDeps, shard: ShardId, refuse: () => void): void {
  const { clock, leaders, nodeId, shards } = node;
  const deadlineMs = clock.nowMs() + LEADER_WAIT_MS_MAX;
  const check = (): void => {
    const { leader } = leaders.get(groupOfShard(shard));
    const isKnown = leader === nodeId ? shards.group(shard)?.isLeader === true : leader !== null;
    if (isKnown || clock.nowMs() >= deadlineMs) refuse();
    else clock.setTimer(LEADER_POLL_MS, check);
  };
  check();
}

/** The time within which an old client has a new map. It fetches the map every 5 s. */
const MAP_REFRESH_MS = 6_000;
/** A relayed blocking command that finds nothing is answered after this time, and the client sends it again. */
const POLL_MS = 100;
/** The number of former leaders remembered per group. They are asked for the outcomes of their relays even if they no longer vote. */
const RECENT_LEADERS_MAX = 4;

const SPLITTING = refusal(
  "TRYAGAIN the shards have just been split, and this client may not know yet: nothing was changed",
);

/** The sink for an outcome that no client waits for. */
const IGNORING_SINK: AttemptSink = { answered: () => {}, dropped: () => {} };

export interface RelayingNode extends Pick<Member, "clock" | "control" | "leaders" | "nodeId" | "options"> {
  readonly tasks: Tasks;
  readonly shards: Replicas;
  readonly router: Router;
  readonly version: VersionGate;
}

export class OldClientRequests implements RequestTarget {
  /** The number of open connections of old clients. */
  connections = 0;
  readonly #node: RelayingNode;
  readonly #writes: RelayedWrites;
  readonly #loads: OldClientLoads;
  readonly #order = new RelayOrder();
  readonly #recentLeaders = new Map<GroupId, readonly NodeId[]>();
  #doublingSeenMs = Number.NEGATIVE_INFINITY;
  #layoutVersion = 0;

  constructor(node: RelayingNode, calls: Rpc) {
    this.#node = node;
    this.#writes = new RelayedWrites(node.clock, node.tasks, calls);
    this.#loads = new OldClientLoads(node.router);
    node.tasks.add(() => {
      this.#noteLayout();
      return node.control.map?.split?.isDoubling === true ? SOON : IDLE;
    });
  }

  noteLeader(group: GroupId, leader: NodeId): void {
    const others = this.#recentLeaders.get(group)?.filter((node) => node !== leader) ?? [];
    this.#recentLeaders.set(group, [leader, ...others].slice(0, RECENT_LEADERS_MAX));
  }

  /** Whether an old client may still route by fewer shards than there are, or by more than exist. */
  get mayBeOutdated(): boolean {
    this.#noteLayout();
    return this.#node.clock.nowMs() - this.#doublingSeenMs < MAP_REFRESH_MS;
  }

  /** Whether an old client has a map with one shard, or soon will. @see src/fleet/cluster/legacy/older-client-map.ts */
  get hasOneShard(): boolean {
    const { control, shards } = this.#node;
    const fewest = control.map?.foundingShards ?? control.map?.shardCount ?? 0;
    const hasSplit = control.map?.foundingShards !== undefined || shardCountIn(shards.newestLayout) > fewest;
    return hasSplit && control.map?.keyHash === "crc16";
  }

  propose(shard: ShardId, command: Uint8Array, sink: AttemptSink): void {
    const sent = decodeSessionOp(new ByteReader(command));
    const lease = this.#loads.leaseOperation(sent.command);
    if (lease === null) {
      this.#propose(shard, command, sent, sink);
      return;
    }
    // The frame that holds `command` is reused after this call.
    const kept = new Uint8Array(command);
    void this.#loads.run(lease, sink, (own) => this.#propose(shard, kept, sent, own));
  }

  #propose(shard: ShardId, command: Uint8Array, sent: SessionOp, sink: AttemptSink): void {
    const { shards } = this.#node;
    const isWhole = concernsShard(sent.command, null);
    if (isWhole && this.mayBeOutdated) {
      sink.answered(SPLITTING, 0);
      return;
    }
    const mustWait = isRouted(sent.command) && this.#lacksFence(shard);
    const failure = mustWait ? "not-leader" : this.#markSession(shard, sent.session);
    if (failure !== null) {
      this.#drop(shard, sink, failure);
      return;
    }
    const countBefore = shards.machine(shard)?.splitCount;
    const answered = (reply: Reply, index: number): void => {
      // A new leader may have taken the command before it applied its predecessor's split.
      if (isWhole && shards.machine(shard)?.splitCount !== countBefore) sink.answered(SPLITTING, index);
      else this.#written(shard, sent, reply, index, sink);
    };
    shards.propose(
      shard,
      command,
      this.#intercepted(shard, sink, answered, (reply, index) =>
        this.#written(shard, sent, reply, index, IGNORING_SINK),
      ),
    );
  }

  proposeBatch(shard: ShardId, commands: EncodedCommands, sink: BatchSink): void {
    proposeSingly(this, shard, commands, sink);
  }

  read(shard: ShardId, query: Query, sink: AttemptSink): void {
    if (this.#lacksFence(shard)) sink.dropped("not-leader");
    else this.#node.shards.read(shard, query, this.#readSink(shard, query, sink));
  }

  readBatch(shard: ShardId, queries: readonly Query[], sink: BatchSink): void {
    for (const query of queries) this.read(shard, query, sink.split());
  }

  answerHere(shard: ShardId, query: Query, floor: number, sink: AttemptSink): void {
    if (this.#lacksFence(shard)) sink.dropped("not-leader");
    else this.#node.shards.answerHere(shard, query, floor, this.#readSink(shard, query, sink));
  }

  /** Whether the replica here would take the keys of other shards for its own: it lags, or a forced recovery has set it back. */
  #lacksFence(shard: ShardId): boolean {
    const { control, shards } = this.#node;
    const { map } = control;
    if (shard !== 0 || map === null || shards.machine(shard)?.splitCount !== 0) return false;
    return (map.foundingShards ?? 1) > 1 && mapForClient(map, SINCE.clients).shardCount === 1;
  }

  #noteLayout(): void {
    const { clock, control, shards } = this.#node;
    const version = Math.max(control.map === null ? 0 : servingVersion(control.map), shards.newestLayout);
    if (
      control.map?.split?.isDoubling === true ||
      (this.#layoutVersion !== 0 && version !== this.#layoutVersion)
    )
      this.#doublingSeenMs = clock.nowMs();
    this.#layoutVersion = version;
  }

  /**
   * Proposes `relay-session` unless the shard has applied it. If that is lost later, so are the commands behind it.
   * Returns the reason if it is refused at once.
   */
  #markSession(shard: ShardId, id: number): AttemptFailure | null {
    const { shards, version } = this.#node;
    if (id === 0 || !version.allows(SINCE.shardSplits)) return null;
    if (shards.machine(shard)?.cache.sessionOwner(id)?.layoutVersion === ANY_SHARD_COUNT) return null;
    const writer = new ByteWriter(32);
    encodeSessionOp(writer, { session: 0, sequence: 0, lowWater: 0, command: { type: "relay-session", id } });
    let failure: AttemptFailure | null = null;
    shards.propose(shard, writer.view(), {
      ...IGNORING_SINK,
      dropped(why) {
        failure = why;
      },
    });
    return failure;
  }

  #intercepted(
    shard: ShardId,
    sink: AttemptSink,
    answered: AttemptSink["answered"],
    appliedLater: AttemptSink["answered"] = IGNORING_SINK.answered,
  ): AttemptSink {
    return {
      answered,
      appliedLater,
      dropped: (why) => this.#drop(shard, sink, why),
      get isGone() {
        return sink.isGone === true;
      },
    };
  }

  #drop(shard: ShardId, sink: AttemptSink, why: AttemptFailure): void {
    if (why === "not-leader" && shard !== 0 && this.hasOneShard)
      whenLeaderKnown(this.#node, shard, () => sink.dropped(why));
    else sink.dropped(why);
  }

  #readSink(shard: ShardId, query: Query, sink: AttemptSink): AttemptSink {
    return this.#intercepted(shard, sink, (reply, index) => {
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
    // This happens only if the split has overtaken the cluster version here. The client opens a new session, and sends the command again.
    if (isShardSplit(reply)) sink.answered(FAULTS["session-expired"], index);
    else if (!(isRepeated || isMisplaced(reply)) || isStep || !this.#hasMoved(shard, command, null))
      sink.answered(isRepeated ? MISPLACED : reply, index);
    else {
      const outcome = isRepeated
        ? this.#findOutcome(shard, name)
        : this.#writes.run(name, (ended) => this.#relayWrite(shard, command, ended));
      // Without a reply the client repeats the write, and reports an ambiguous error at its deadline.
      void outcome.then((relayed) =>
        relayed === undefined ? sink.dropped("unknown") : sink.answered(relayed, index),
      );
    }
  }

  /** Only the first search holds up later relays: after that the former leader has probably died. */
  #findOutcome(shard: ShardId, name: string): Promise<Outcome> {
    const isFirst = !this.#writes.knows(name);
    const outcome = this.#writes.find(name, this.#formerLeaders(shard));
    if (isFirst) this.#order.waitFor(shard, outcome);
    return outcome;
  }

  #formerLeaders(shard: ShardId): readonly NodeId[] {
    const { shards, nodeId } = this.#node;
    const { voters = [], votersOutgoing = [] } = shards.group(shard)?.raft.configuration ?? {};
    const recent = this.#recentLeaders.get(groupOfShard(shard)) ?? [];
    return [...new Set([...voters, ...votersOutgoing, ...recent])].filter((node) => node !== nodeId);
  }

  #relayWrite(shard: ShardId, command: LogOp, ended: (outcome: Outcome) => void): void {
    if (command.type === "wait") {
      const { owner: _, ticket: __, ...call } = command;
      const endOrPause = (outcome: Outcome): unknown =>
        outcome === null ? this.#node.clock.setTimer(POLL_MS, () => ended(null)) : ended(outcome);
      this.#relay(shard, { ...call, type: "call" }, null, endOrPause);
    } else this.#relay(shard, command, null, ended);
  }

  /** Whether resharding has moved the request's keys. Returns false for a key that a placement rule has put elsewhere. */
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
    this.#order.inTurn(shard, () => router.relay(request, this.hasOneShard ? 1 : 0));
  }

  /** The position of the client's scan is a cursor over all shards. */
  #scanAll(query: ScanQuery, answer: (reply: Reply) => void): void {
    const { router, options } = this.#node;
    const { shardMap } = router;
    const { shard, position } = shardMap.parseCursor(BigInt(query.position)) ?? {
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
        const hasMerged = router.shardMap.hasMergedSince(shardMap);
        const onward = next === null ? "0" : router.shardMap.formatCursor(next, reached);
        const cursor = Number(hasMerged ? router.shardMap.formatCursor(shardMap.first, 0) : onward);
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

/** Keeps the relays of a shard in the order of its log when its leader changes: none begins before those of former leaders have ended. */
class RelayOrder {
  /** The promise that the next relay of each shard must wait for. */
  readonly #tails = new Map<ShardId, Promise<unknown>>();

  /** Later relays of `shard` wait for `foreign`, which must not reject. */
  waitFor(shard: ShardId, foreign: Promise<unknown>): void {
    this.#extend(shard, Promise.all([this.#tails.get(shard), foreign]));
  }

  /** Calls `begin` at once, unless it has to wait. */
  inTurn(shard: ShardId, begin: () => void): void {
    const tail = this.#tails.get(shard);
    if (tail === undefined) begin();
    else this.#extend(shard, tail.then(begin));
  }

  #extend(shard: ShardId, tail: Promise<unknown>): void {
    this.#tails.set(shard, tail);
    void tail.then(() => {
      if (this.#tails.get(shard) === tail) this.#tails.delete(shard);
    });
  }
}
