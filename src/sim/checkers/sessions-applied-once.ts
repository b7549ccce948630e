/**
 * A command is applied once, however often it is sent: told by a second set of books. From the committed entries alone it
 * is worked out, once per group, how many commands of each entry are to be applied, answered from memory or refused, and
 * every machine must have done just that, also after a snapshot or a restart.
 * @see docs/decisions/0001; Raft dissertation §6.3
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { DataEntry, Entry } from "../../consensus/raft/entry.ts";
import { groupOfShard, shardOfGroup } from "../../foundation/base/ids.ts";
import { parentOf } from "../../foundation/sharding/shard-tree.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { CacheMachine, type CacheStatistics } from "../../storage/shard/cache-machine.ts";
import type { SessionOp } from "../../storage/shard/log-op.ts";
import { DEFAULT_CACHE_OPTIONS } from "../../storage/shard/options.ts";
import type { CommandNumber } from "../../storage/shard/sessions/session.ts";
import { nameOfTransaction } from "../../storage/shard/transactions/transaction-id.ts";
import type { DecideOp, EndOp } from "../../storage/shard/transactions/two-phase-ops.ts";
import { decodeBatch } from "../../storage/shard-codec/log-op-codec.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { IndexTail } from "./index-tail.ts";
import { PerGroup, PerReplica } from "./per-replica.ts";

/** What is applied whatever its session. */
const WITHOUT_SESSION: ReadonlySet<string> = new Set([
  "remove-expired",
  "evict",
  "ask",
  "drop-waits",
  "record-changes",
  "take-digest",
  "sweep-locks",
  "sweep-leases",
  "renew-all",
  "begin-token-era",
  "split",
  "begin-copy",
  "copy-batch",
  "discard-copy",
  "merge",
]);

/** What an entry does, in commands. */
interface Outcome {
  readonly applied: number;
  readonly replayed: number;
  readonly refused: number;
}

interface Session {
  lowWater: number;
  /** Sequences applied, from the low water up. */
  readonly applied: Set<number>;
}

/** What one machine has counted so far. */
interface Counted {
  readonly books: Books;
  cache: CacheMachine;
  statistics: CacheStatistics;
}

export class SessionsAppliedOnce implements Checker {
  readonly name = "sessions-applied-once";
  readonly #context: CheckerContext;
  readonly #books = new PerGroup(() => new Books());
  readonly #counted = new PerReplica<Counted>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  opened(life: Life, group: RaftGroup<unknown>): void {
    this.#begin(life, group);
  }

  /** The machine is another one now; it counts from zero. */
  installed(life: Life, group: RaftGroup<unknown>): void {
    this.#begin(life, group);
  }

  rebuilt(life: Life, group: RaftGroup<unknown>): void {
    this.#begin(life, group);
  }

  applied(life: Life, group: RaftGroup<unknown>, entry: Entry): void {
    if (entry.kind !== "data" || !(group.machine instanceof ShardMachine)) return;
    const counted = this.#counted.get(life, group.id);
    if (counted === undefined) return;
    const { cache } = group.machine;
    const before = counted.cache === cache ? counted.statistics : NOTHING_COUNTED;
    const now = cache.statistics;
    counted.cache = cache;
    counted.statistics = now;
    const expected = counted.books.outcomeOf(entry);
    counted.books.followMerges(cache);
    if (expected === undefined) return;
    const applied = now.commandsApplied - before.commandsApplied;
    const replayed = now.commandsReplayed - before.commandsReplayed;
    const refused = now.commandsRefused - before.commandsRefused;
    if (applied === expected.applied && replayed === expected.replayed && refused === expected.refused)
      return;
    const found = { group: group.id, index: entry.index, expected, counted: { applied, replayed, refused } };
    this.#context.report("a command is applied once in its session", found, [life]);
  }

  removed(life: Life, group: RaftGroup<unknown>): void {
    this.#counted.delete(life, group.id);
  }

  failed(life: Life, group: RaftGroup<unknown>): void {
    this.#counted.delete(life, group.id);
  }

  ended(life: Life): void {
    this.#counted.dropLife(life);
  }

  #begin(life: Life, group: RaftGroup<unknown>): void {
    if (!(group.machine instanceof ShardMachine)) return;
    const books = this.#books.of(life, group);
    const { cache } = group.machine;
    const founding = cache.fence?.placement.foundingShards;
    const parent = founding === undefined ? null : parentOf(shardOfGroup(group.id), founding);
    const ofParent = parent === null ? undefined : life.node.groups.get(groupOfShard(parent));
    if (ofParent !== undefined) books.descendFrom(this.#books.of(life, ofParent));
    this.#counted.set(life, group.id, { books, cache, statistics: cache.statistics });
  }
}

const NOTHING_COUNTED: CacheStatistics = new CacheMachine().statistics;

/** The sessions of one group, as its entries make them. Every entry is looked at once: by whoever applies it first. */
class Books {
  readonly #sessions = new Map<number, Session>();
  readonly #endNumbers = new Map<string, CommandNumber>();
  readonly #outcomes = new IndexTail<Outcome>();
  #lastIndex = 0;
  #lastId = 0;
  #hasParent = false;
  #halvings = 0;
  /** Children that the entry being applied has split off. */
  readonly #newChildren: Books[] = [];

  /** A child continues the session ids of its parent. Its first replica opens while the parent applies the split. */
  descendFrom(parent: Books): void {
    if (!this.#hasParent) parent.#newChildren.push(this);
    this.#hasParent = true;
  }

  /** A parent continues above the session ids of the child that it has absorbed. */
  followMerges({ merger }: CacheMachine): void {
    const { halvings = 0 } = merger.state.past.at(-1) ?? {};
    if (halvings > this.#halvings) this.#lastId = merger.counters.lastSessionId;
    this.#halvings = Math.max(this.#halvings, halvings);
  }

  /** undefined when the entry is older than what is remembered. */
  outcomeOf(entry: DataEntry): Outcome | undefined {
    if (entry.index > this.#lastIndex) {
      this.#lastIndex = entry.index;
      this.#outcomes.set(entry.index, this.#enter(entry));
      for (const child of this.#newChildren.splice(0)) child.#lastId = this.#lastId;
    }
    return this.#outcomes.get(entry.index);
  }

  #enter(entry: DataEntry): Outcome {
    const outcome = { applied: 0, replayed: 0, refused: 0 };
    for (const op of decodeBatch(entry.data).commands)
      outcome[this.#judge(entry.index, op)] +=
        op.command.type === "renew-all" ? op.command.renewals.length : 1;
    return outcome;
  }

  #judge(index: number, { session: id, sequence, lowWater, command }: SessionOp): keyof Outcome {
    if (WITHOUT_SESSION.has(command.type)) return "applied";
    if (command.type === "close-session") {
      this.#sessions.delete(command.id);
      return "applied";
    }
    if (command.type === "open-session") {
      this.#lastId = Math.max(index, this.#lastId + 1);
      this.#sessions.set(this.#lastId, { lowWater: 1, applied: new Set() });
      return "applied";
    }
    const session = this.#sessions.get(id);
    if (session === undefined) return "refused";
    if (lowWater > session.lowWater) {
      session.lowWater = lowWater;
      for (const old of session.applied) if (old < lowWater) session.applied.delete(old);
    }
    if (sequence < session.lowWater) return "refused";
    if (sequence >= session.lowWater + DEFAULT_CACHE_OPTIONS.sessionWindowMax) return "refused";
    if (session.applied.has(sequence)) return "replayed";
    if (command.type === "decide") this.#decide(command);
    session.applied.add(sequence);
    if (command.type === "prepare" && command.endNumber?.session === id)
      this.#endNumbers.set(nameOfTransaction(command.id), command.endNumber);
    if (command.type === "end") this.#end(command);
    return "applied";
  }

  /** The part of a batch stores its reply for the `end` of its sender, whichever command applies it. */
  #end({ id, commits, after = [] }: EndOp): void {
    const ended = [id];
    for (let at = 0; commits && at < after.length; at += 2)
      ended.push({ shard: id.shard, session: after[at] as number, sequence: after[at + 1] as number });
    for (const name of ended.map(nameOfTransaction)) {
      const number = this.#endNumbers.get(name);
      this.#endNumbers.delete(name);
      if (commits && number !== undefined) this.#sessions.get(number.session)?.applied.add(number.sequence);
    }
  }

  /** What has not committed by now is answered from memory when it comes: it was refused. */
  #decide({ session: id, sequence }: DecideOp): void {
    const session = this.#sessions.get(id);
    if (session === undefined || sequence < session.lowWater) return;
    if (sequence < session.lowWater + DEFAULT_CACHE_OPTIONS.sessionWindowMax) session.applied.add(sequence);
  }
}
