/**
 * Linearizable reads at any voter of a shard. The leader supplies a commit index and its machine time, and the voter answers once it has
 * applied that index. Whatever needs a log entry or several turns is left to the leader.
 * @see docs/decisions/0001-request-lanes.md
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import { ExpiredFirst } from "../../storage/shard/expired-first.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { StringsRead } from "../../storage/shard/shard-api.ts";
import { isMisplacedQuery } from "./misplaced-query.ts";
import { awaitsRepair } from "./repair-gate.ts";
import { ShardMachine } from "./shard-machine.ts";

/** Stands for the index of a read that is not confirmed. */
export const UNCONFIRMED = 0;

export interface ReadConfirmation {
  /** The term of the responding replica, or 0 if the node has no replica. */
  readonly term: number;
  /** The index of the entry that the read must see, or {@link UNCONFIRMED}. */
  readonly index: number;
  /** The leader's machine time, by which the read judges expiry. */
  readonly nowMs: number;
}

/** Confirms the reads that had arrived when `voter` was in `term`, if `group` leads and is a quorum together with that voter. */
export function confirmRead(
  group: RaftGroup<Reply> | undefined,
  voter: NodeId,
  term: number,
): ReadConfirmation {
  if (group === undefined) return { term: 0, index: UNCONFIRMED, nowMs: 0 };
  const { raft } = group;
  const index = group.isReadyLeader && !awaitsRepair(group.machine) ? raft.readIndexWith(voter, term) : null;
  if (index === null) return { term: raft.term, index: UNCONFIRMED, nowMs: 0 };
  return { term: raft.term, index, nowMs: group.machineClock.nowMs() };
}

/** Returns the state of `group` if it has applied entry `index` of the leader of `term`. A forced recovery can change that history. */
export function cacheAt(
  group: RaftGroup<Reply> | undefined,
  index: number,
  term: number,
): CacheMachine | undefined {
  if (group === undefined || group.isHalted || group.isRestoring) return undefined;
  const { raft, machine } = group;
  if (!(machine instanceof ShardMachine) || awaitsRepair(machine) || raft.applied < index) return undefined;
  return (raft.termAt(index) ?? 0) >= term ? machine.cache : undefined;
}

/** Answers a confirmed read at the leader's time `nowMs`. Returns undefined if the query must take the general path at the leader. */
export function answerConfirmed(cache: CacheMachine, query: Query, nowMs: number): Reply | undefined {
  if (needsLeader(cache, query)) return undefined;
  const reply = cache.query(query, nowMs);
  return reply instanceof ExpiredFirst ? undefined : reply;
}

/** Answers a confirmed GET or MGET like {@link answerConfirmed}, but copies the values. */
export function copyConfirmed(cache: CacheMachine, { args, to }: StringsRead, nowMs: number): boolean {
  if ((cache.hasTransactions || cache.fence !== null) && needsLeader(cache, stringsQuery(args))) return false;
  return cache.readStrings(args, nowMs, to);
}

function needsLeader(cache: CacheMachine, query: Query): boolean {
  return cache.hasToWait(query) || cache.takesLong(query) || isMisplacedQuery(cache, query);
}

/** Returns a query with the keys of a GET or MGET in database 0, for the checks that need them as strings. */
export function stringsQuery(args: ArgumentBytes): Query {
  return args.count === 2
    ? { type: "get", key: args.stringAt(1) }
    : { type: "get-many", keys: args.strings().slice(1) };
}

/** Counts the keys of `queries`, which another replica answers, as used. */
export function noteUses(cache: CacheMachine | undefined, queries: readonly Query[]): void {
  if (cache === undefined) return;
  const keys = { key: (key: string): void => cache.noteUse(key), value: (): void => {} };
  for (const query of queries) {
    const spec = querySpec(query);
    if (spec.uses) spec.carry(query, keys, cache.commands);
  }
}
