/**
 * Confirms the heads of all shards with one call to each node. Every node reports the terms of its replicas, and a leader adds its head. A
 * head is confirmed if a majority of the leader's voters was still in its term after the round began. This is the argument of Raft's
 * ReadIndex, but it sends no Raft message for an idle group, which therefore stays quiescent.
 * @see docs/decisions/0077-log-cursor.md
 */

import { EMPTY_CONFIGURATION } from "../../consensus/raft/configuration.ts";
import { jointVote } from "../../consensus/raft/quorum.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type NodeId, SHARDS_MAX, type ShardId, shardId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { defineQuery, noResponse } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { atReadBarrier } from "../replica/read-barrier.ts";
import { isClosed } from "../replica/repair-gate.ts";
import type { ShardService } from "../replica/shard-service.ts";
import { HEADS, type HeadSource, LOG_HEAD, type LogHead, LogHeads, ROUND_MS_MAX } from "./log-heads.ts";

/** A leader waits this long for the entries that it has not applied yet. After that, it reports its term without a head. */
const BARRIER_WAIT_MS = 750;
/** The calls of all clients share rounds, which begin at most this often. */
const CLIENT_ROUND_EVERY_MS = 250;
/** While this many rounds are running, further requests share the round that begins when one of them has ended. */
const ROUNDS_MAX = 8;
/** A node with this many unanswered calls is left out of further rounds. */
const CALLS_PER_NODE_MAX = 32;
/** Rounds still call a node that has not responded for this long, but no longer wait for it. */
const SILENT_MS = 900;

export interface HeadRoundsDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly calls: Pick<Rpc, "call" | "handle">;
  readonly shards: ShardService;
  map(): Pick<ClusterMap, "shardCount" | "shards"> | null;
}

interface Request {
  readonly waitMs: number;
  resolve(heads: LogHeads): void;
}

/** What one node says about one of its replicas. Only a leader sends the last three fields. */
export type ReplicaReport = readonly [
  shard: ShardId,
  term: number,
  head?: LogHead | undefined,
  voters?: readonly NodeId[] | undefined,
  votersOutgoing?: readonly NodeId[] | undefined,
];

const VOTERS = wire.optional(wire.list(wire.nodeId));
const REPORT = wire.where<ReplicaReport>(
  wire.tuple(wire.shardId, wire.natural, wire.optional(LOG_HEAD), VOTERS, VOTERS),
  "a head of the same shard, with its voters",
  ([shard, , head, ...voters]) => head === undefined || (head.shard === shard && !voters.includes(undefined)),
);
const TERMS = defineQuery("log.terms", {
  response: wire.list(REPORT),
  timeoutMs: ROUND_MS_MAX,
});

export class HeadRounds implements HeadSource {
  readonly #deps: HeadRoundsDeps;
  /** For each node that owes a response, the number of calls in flight, and since when it has not responded. */
  readonly #unanswered = new Map<NodeId, { calls: number; sinceMs: number | null }>();
  /** The requests for which no round has begun yet. */
  #waiting: Request[] = [];
  #running = 0;
  #clientRound: Promise<readonly LogHead[]> | null = null;
  #clientRoundAtMs = Number.NEGATIVE_INFINITY;
  #clientTimer: Timer | null = null;

  constructor(deps: HeadRoundsDeps) {
    this.#deps = deps;
    deps.calls.handle(TERMS, () => this.#report());
    deps.calls.handle(HEADS, () => this.#serveClient());
  }

  /** The requests of one turn share a round. */
  ask(waitMs = ROUND_MS_MAX): Promise<LogHeads> {
    return new Promise((resolve) => {
      if (this.#waiting.push({ waitMs, resolve }) === 1) this.#deps.clock.defer(() => this.#begin());
    });
  }

  close(): void {
    this.#clientTimer?.cancel();
  }

  #serveClient(): Promise<readonly LogHead[]> {
    const { clock } = this.#deps;
    this.#clientRound ??= new Promise((resolve) => {
      const delayMs = Math.max(0, this.#clientRoundAtMs + CLIENT_ROUND_EVERY_MS - clock.nowMs());
      this.#clientTimer = clock.setTimer(delayMs, () => {
        this.#clientRound = null;
        this.#clientRoundAtMs = clock.nowMs();
        resolve(this.ask().then(({ all }) => all));
      });
    });
    return this.#clientRound;
  }

  #begin(): void {
    if (this.#running >= ROUNDS_MAX || this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#running++;
    void this.#round(Math.min(...waiting.map(({ waitMs }) => waitMs))).then((heads) => {
      this.#running--;
      for (const { resolve } of waiting) resolve(heads);
      this.#begin();
    });
  }

  /** Resolves as soon as all shards are confirmed, so a node that does not respond delays it only if that node is needed. */
  #round(waitMs: number): Promise<LogHeads> {
    const { self, clock } = this.#deps;
    const { shardCount = 0, shards = [] } = this.#deps.map() ?? {};
    const nodes = new Set([self, ...shards.flatMap(({ wanted }) => wanted)]);
    for (const [node, { calls }] of this.#unanswered)
      if (calls === 0 && !nodes.has(node)) this.#unanswered.delete(node);
    const awaited = new Set<NodeId>();
    const tally = new Tally();
    return new Promise((resolve) => {
      const timer = clock.setTimer(waitMs, () => resolve(tally.heads()));
      const ask = async (node: NodeId): Promise<void> => {
        nodes.add(node);
        const nowMs = clock.nowMs();
        if (nowMs - (this.#unanswered.get(node)?.sinceMs ?? nowMs) < SILENT_MS) awaited.add(node);
        // The voters of a shard that is being moved differ from those in the cluster map.
        for (const voter of tally.add(node, await this.reportOf(node)))
          if (!nodes.has(voter)) void ask(voter);
        awaited.delete(node);
        if (awaited.size > 0 && (tally.confirmed.size < shardCount || !tally.heads().covers(shardCount)))
          return;
        timer.cancel();
        resolve(tally.heads());
      };
      for (const node of [...nodes]) void ask(node);
    });
  }

  /** Asks one node about its replicas. Returns no reports if `node` does not respond in time, or if its response is malformed. */
  async reportOf(node: NodeId): Promise<readonly ReplicaReport[]> {
    const { self, clock, calls } = this.#deps;
    if (node === self) return this.#report();
    const unanswered = this.#unanswered.get(node) ?? { calls: 0, sinceMs: null };
    if (unanswered.calls >= CALLS_PER_NODE_MAX) return [];
    this.#unanswered.set(node, unanswered);
    unanswered.calls++;
    unanswered.sinceMs ??= clock.nowMs();
    const reports = await calls.call(node, TERMS, null).catch(noResponse);
    unanswered.calls--;
    if (reports !== undefined) unanswered.sinceMs = unanswered.calls > 0 ? clock.nowMs() : null;
    return reports ?? [];
  }

  /** Describes the replicas of this node. It includes the children of a doubling, which the cluster map may not list yet. */
  async #report(): Promise<readonly ReplicaReport[]> {
    const { shards, clock } = this.#deps;
    const reports = new Map<ShardId, ReplicaReport>();
    const barriers: Promise<unknown>[] = [];
    for (let id = 0; id < 2 * (this.#deps.map()?.shardCount ?? 0) && id < SHARDS_MAX; id++) {
      const shard = shardId(id);
      const [group, machine] = [shards.group(shard), shards.machine(shard)];
      if (group === undefined || machine === undefined) continue;
      const { raft } = group;
      reports.set(shard, [shard, raft.term]);
      if (!group.isReadyLeader || isClosed(machine)) continue;
      const addHead = (): void => {
        const { splitter, merger, revision, sequence } = machine.cache;
        if (merger.state.isRetired) return;
        const head = { shard, shardCount: splitter.count, revision, sequence, leader: raft.self };
        const { voters, votersOutgoing } = raft.configuration;
        reports.set(shard, [shard, raft.term, head, voters, votersOutgoing]);
      };
      // A follower, or the coordinator of a transaction, may have acknowledged a write that this leader has not applied yet.
      const isSettled =
        raft.applied === raft.lastIndex &&
        machine.cache.transactions.heldSince(Number.POSITIVE_INFINITY).length === 0;
      if (isSettled) addHead();
      else barriers.push(atReadBarrier(shards, clock, shard, addHead).catch(ignoreRefusal));
    }
    if (barriers.length > 0)
      await new Promise((resolve) => {
        const timer = clock.setTimer(BARRIER_WAIT_MS, () => resolve(null));
        void Promise.all(barriers).then(() => resolve(timer.cancel()));
      });
    return [...reports.values()];
  }
}

/** Counts the reports of one round. */
class Tally {
  readonly confirmed = new Map<ShardId, { readonly term: number; readonly head: LogHead }>();
  readonly #reports = new Map<ShardId, Map<NodeId, ReplicaReport>>();

  /** Returns the voters that the leaders on `node` have named. */
  add(node: NodeId, reports: readonly ReplicaReport[]): readonly NodeId[] {
    for (const report of reports) {
      const [shard] = report;
      const all = (this.#reports.get(shard) ?? new Map<NodeId, ReplicaReport>()).set(node, report);
      this.#reports.set(shard, all);
      for (const [, term, head, voters = [], votersOutgoing = []] of all.values()) {
        if (head === undefined || term <= (this.confirmed.get(shard)?.term ?? -1)) continue;
        const votes = new Map(Array.from(all, ([voter, [, own]]) => [voter, own === term]));
        if (jointVote({ ...EMPTY_CONFIGURATION, voters, votersOutgoing }, votes) === "won")
          this.confirmed.set(shard, { term, head });
      }
    }
    return reports.flatMap(([, , , voters = [], votersOutgoing = []]) => [...voters, ...votersOutgoing]);
  }

  heads(): LogHeads {
    return new LogHeads(Array.from(this.confirmed.values(), ({ head }) => head));
  }
}

/** Handles a barrier that has failed, because the replica has lost its quorum or its leadership. The shard then has no head. */
function ignoreRefusal(error: unknown): void {
  if (!(error instanceof CremaError)) throw error;
}
