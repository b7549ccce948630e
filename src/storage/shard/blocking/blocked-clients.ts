/**
 * Calls such as BLPOP that wait until somebody writes. They are part of the shard's state: every replica knows who waits, in which order, and what
 * each was answered, so a new leader goes on where the old one stopped.
 *
 * When a command, a transaction or a script is done, those that wait for the keys it changed are served, the oldest first. An answer is kept until
 * its owner has fetched it.
 *
 * A client that waits on several shards has an `await-turn` in the line of each key. Its answer reserves the key: no other waiter takes from
 * it until the owner has run the client's command and ended the call, or until {@link RESERVED_MS} have passed.
 */

import type { BootNonce } from "../../../foundation/base/ids.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Change } from "../change.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand, type ShardCommands } from "../execution/command-table.ts";
import { runCall } from "../execution/run-command.ts";
import type { ShardCommand, Waiting } from "../execution/shard-command.ts";
import { ShardContext } from "../execution/shard-context.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import { ErrorReply, isShardSplit, type Reply, refusal, SHARD_SPLIT } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { AWAIT_TURN, type NewsWanted, type WaitLine, type WaitRecord } from "./wait-line.ts";

/** What `end` answers for a ticket that is not known. */
export const UNKNOWN_TICKET = 0;

/** How long an owner that may have died can keep a key from the other waiters. It decides results, so it must not change. */
const RESERVED_MS = 1_000;

interface Waiter {
  readonly record: WaitRecord;
  readonly spec: ShardCommand;
  readonly waiting: Waiting;
  readonly keys: readonly string[];
  /** A key that cannot serve this waiter can serve no other with the same condition. */
  readonly condition: string;
}

interface KeyQueue {
  /** The oldest first. */
  readonly waiters: Set<Waiter>;
  /** The number of waiters with each condition. */
  readonly conditions: Map<string, number>;
}

/** It observes the shard only while a client is blocked. */
export class BlockedClients implements WaitLine, ShardObserver {
  readonly #shard: ShardState;
  /** Both by owner and ticket, in their order. */
  #waiting = new Map<string, Waiter>();
  #answered = new Map<string, WaitRecord>();
  #byKey = new Map<string, KeyQueue>();
  /** The answered calls that reserve a key, by key. */
  readonly #turns = new Map<string, Set<WaitRecord>>();
  /** The number of waiters of each owner. */
  readonly #owners = new Map<BootNonce, number>();
  /** Keys that have changed since their waiters were last looked at. */
  #changed = new Set<string>();
  count = 0;
  /** Answered after they had waited, on this replica. */
  served = 0;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  get isBusy(): boolean {
    return this.count > 0 || this.#answered.size > 0;
  }

  /** Whose calls wait, or were answered and not fetched. */
  owners(): ReadonlySet<BootNonce> {
    return new Set([...this.#owners.keys(), ...[...this.#answered.values()].map(({ owner }) => owner)]);
  }

  changed({ type, key }: Change): void {
    if (type === "clear") for (const each of this.#byKey.keys()) this.#changed.add(each);
    else if (this.#byKey.has(key)) this.#changed.add(key);
  }

  begin({ owner, ticket, args, atMs }: Parameters<WaitLine["begin"]>[0], count = 1): Reply {
    const spec = checkedCommand(this.#shard.commands, { args });
    if (spec instanceof ErrorReply) return spec;
    const { waits } = spec;
    if (waits === undefined) return refusal(`ERR '${spec.name}' does not wait`);
    const call = new ShardContext(this.#shard, { args, atMs }, true);
    const sinceMs = this.#shard.machineTimeMs;
    const reserved = this.#turns.size === 0 ? undefined : this.#reservedKeyOf(spec, call);
    if (reserved !== undefined) {
      this.#add({ type: "wait", owner, ticket, args, atMs, sinceMs, answer: null }, count);
      this.#changed.add(reserved);
      return null;
    }
    for (let at = 0; at < count; at++) {
      const answer = this.#recorded(args, runCall(this.#shard, spec, { args, atMs }, true), atMs);
      if (answer !== null && count === 1) return answer;
      const kept = answer === null ? (waits.kept?.(call) ?? args) : args;
      const record = { type: "wait", owner, ticket: ticket + at, args: kept, atMs, sinceMs, answer } as const;
      if (answer === null) {
        // The remaining calls would find nothing either.
        this.#add(record, count - at);
        break;
      }
      this.#keepAnswer(record);
      this.#shard.observers.commandEnded();
      this.#shard.entryMeter.beginAccepted();
    }
    return null;
  }

  /** Returns the only key of a new call if it would take what is reserved there. With further keys, it must not pass over that one. */
  #reservedKeyOf(spec: ShardCommand, call: ShardContext): string | undefined {
    const [key, other] = waitedKeys(spec, call.args);
    if (key === undefined || other !== undefined || !this.#mustYield(spec, key)) return undefined;
    const waiting = spec.waits as Waiting;
    return waiting.isServed(call.withArguments(waiting.ofKey(call.args, key)), key) ? key : undefined;
  }

  /** Whether a call of `spec` has to wait because `key` is reserved. One that only reads does not. */
  #mustYield(spec: ShardCommand, key: string): boolean {
    const turns = this.#turns.get(key);
    if (turns === undefined || !(spec.name === AWAIT_TURN || spec.flags.includes("write"))) return false;
    return [...turns].some(({ sinceMs }) => this.#shard.machineTimeMs - sinceMs < RESERVED_MS);
  }

  #keepAnswer(record: WaitRecord): void {
    this.#answered.set(nameOf(record.owner, record.ticket), record);
    const key = reservedBy(record);
    if (key !== undefined) this.#turns.set(key, (this.#turns.get(key) ?? new Set()).add(record));
  }

  /** Serves whoever waits for what has changed. To be called between two commands. */
  serve(): void {
    const claimed: string[] = [];
    // What is served may fill other keys: those are looked at within the same loop.
    for (const key of this.#changed) {
      this.#changed.delete(key);
      if (!this.#serveKey(key)) claimed.push(key);
    }
    for (const key of claimed.sort()) this.#changed.add(key);
  }

  end(owner: BootNonce, tickets: readonly number[], givesBack: boolean): Reply[] {
    const all = tickets.length === 0 ? this.#ticketsOf(owner) : tickets;
    const answers = all.map((ticket) => this.#end(nameOf(owner, ticket)));
    if (givesBack) this.#giveBack(answers);
    return answers.map((answered) => {
      if (answered === undefined) return UNKNOWN_TICKET;
      if (isShardSplit(answered.answer))
        return this.#isResumable(answered) ? [null, answered.args] : UNKNOWN_TICKET;
      return answered.answer === null ? null : [answered.answer];
    });
  }

  drop(owner: BootNonce, mayLive: boolean): number {
    const ended = this.records().filter(
      (record) => record.owner === owner && (!mayLive || canBeginAnew(this.#shard.commands, record)),
    );
    this.#giveBack(ended.map(({ ticket }) => this.#end(nameOf(owner, ticket))));
    return ended.length;
  }

  /**
   * For a split: removes and returns the calls whose keys all leave. One with keys on both sides ends, and what it took is put back, so
   * that its owner begins it again across shards. An answer that cannot be put back stays here. Each removed call leaves
   * the answer {@link SHARD_SPLIT}, by which its owner learns of it.
   */
  takeLeaving(leaves: (key: string) => boolean): readonly WaitRecord[] {
    const { commands } = this.#shard;
    const sidesOf = ({ args, answer }: WaitRecord): ReadonlySet<boolean> => {
      const spec = checkedCommand(commands, { args });
      const positions = spec instanceof ErrorReply || isShardSplit(answer) ? [] : keyPositions(spec, args);
      return new Set(positions.map((at) => leaves(args[at] as string)));
    };
    const take = ({ owner, ticket }: WaitRecord): WaitRecord | undefined => this.#end(nameOf(owner, ticket));
    const torn = this.records().filter(
      (record) =>
        (sidesOf(record).size > 1 && (record.answer === null || canBeginAnew(commands, record))) ||
        (reservedBy(record) !== undefined && sidesOf(record).has(true)),
    );
    this.#giveBack(torn.map(take));
    this.#shard.observers.commandEnded();
    this.serve();
    const leaving = this.records().filter(
      (record) => sidesOf(record).has(true) && sidesOf(record).size === 1,
    );
    for (const record of leaving) take(record);
    for (const record of [...torn, ...leaving])
      this.#answered.set(nameOf(record.owner, record.ticket), { ...record, answer: SHARD_SPLIT });
    return leaving;
  }

  /** For a merge: takes over the calls of the child. They replace the answers {@link SHARD_SPLIT} that its split had left here. */
  absorb(records: readonly WaitRecord[]): void {
    const all = new Map(this.records().map((record) => [nameOf(record.owner, record.ticket), record]));
    for (const record of records) {
      const name = nameOf(record.owner, record.ticket);
      if (!all.has(name) || !isShardSplit(record.answer)) all.set(name, record);
    }
    this.restore([...all.values()]);
  }

  news({ owner, oldest, ending }: NewsWanted): number[] {
    const news: number[] = [];
    for (const record of this.#answered.values())
      if (record.owner === owner && !ending.includes(record.ticket)) news.push(record.ticket);
    const name = nameOf(owner, oldest);
    if (oldest !== 0 && !this.#waiting.has(name) && !this.#answered.has(name)) news.push(oldest);
    return news;
  }

  keysOf(owner: BootNonce, tickets: readonly number[]): string[] {
    return (tickets.length === 0 ? this.#ticketsOf(owner) : tickets).flatMap((ticket) => {
      const name = nameOf(owner, ticket);
      const args = (this.#waiting.get(name)?.record ?? this.#answered.get(name))?.args;
      const spec = args && checkedCommand(this.#shard.commands, { args });
      if (args === undefined || spec === undefined || spec instanceof ErrorReply) return [];
      return keyPositions(spec, args).map((at) => args[at] as string);
    });
  }

  records(): readonly WaitRecord[] {
    return [...[...this.#waiting.values()].map(({ record }) => record), ...this.#answered.values()];
  }

  restore(records: readonly WaitRecord[]): void {
    this.#waiting = new Map();
    this.#answered = new Map();
    this.#byKey = new Map();
    this.#changed = new Set();
    this.#owners.clear();
    this.#turns.clear();
    this.count = 0;
    this.#shard.observers.remove(this);
    for (const record of records) {
      if (record.answer === null) this.#add(record);
      else this.#keepAnswer(record);
    }
    // Nobody waits for what is there, unless a transaction claims it or it is reserved.
    const claimed = [...this.#byKey].filter(([key, { waiters }]) =>
      [...waiters].some((waiter) => waiter.waiting.isServed(this.#callOf(waiter, key, false), key)),
    );
    for (const key of claimed.map(([key]) => key).sort()) this.#changed.add(key);
  }

  /** Whether the owner needs the resolved arguments to begin the call again. Only members send such calls. */
  #isResumable({ args }: WaitRecord): boolean {
    const spec = checkedCommand(this.#shard.commands, { args });
    if (spec instanceof ErrorReply || spec.waits?.kept === undefined) return false;
    return keyPositions(spec, args).length > 1 && this.#shard.entry.allows(STORED_SINCE.resumedStreamReads);
  }

  /** Adds `count` waiters whose tickets begin with that of `record`. */
  #add(record: WaitRecord, count = 1): void {
    const spec = checkedCommand(this.#shard.commands, record);
    if (spec instanceof ErrorReply || spec.waits === undefined) return;
    const keys = waitedKeys(spec, record.args);
    const { owner, args, atMs, sinceMs } = record;
    const condition = `${spec.name} ${spec.waits.condition?.(args) ?? JSON.stringify(args)}`;
    const queues = keys.map((key) => {
      const queue = this.#byKey.get(key) ?? { waiters: new Set(), conditions: new Map() };
      this.#byKey.set(key, queue);
      addCount(queue.conditions, condition, count);
      return queue;
    });
    for (let ticket = record.ticket; ticket < record.ticket + count; ticket++) {
      const own = { type: "wait", owner, ticket, args, atMs, sinceMs, answer: null } as const;
      const waiter: Waiter = { record: own, spec, waiting: spec.waits, keys, condition };
      this.#waiting.set(nameOf(owner, ticket), waiter);
      for (const { waiters } of queues) waiters.add(waiter);
    }
    addCount(this.#owners, owner, count);
    if (this.count === 0) this.#shard.observers.add(this);
    this.count += count;
  }

  #remove(waiter: Waiter, name = nameOf(waiter.record.owner, waiter.record.ticket)): void {
    this.#waiting.delete(name);
    for (const key of waiter.keys) {
      const { waiters, conditions } = this.#byKey.get(key) as KeyQueue;
      waiters.delete(waiter);
      addCount(conditions, waiter.condition, -1);
      if (waiters.size === 0) this.#byKey.delete(key);
    }
    addCount(this.#owners, waiter.record.owner, -1);
    if (--this.count === 0) this.#shard.observers.remove(this);
  }

  /** False when an undecided transaction claims what would be changed, or the key is reserved: then they are served after it. */
  #serveKey(key: string): boolean {
    // A prepared transaction relies on its keys staying as they are, even past their expiry.
    const mayExpire = !this.#shard.entry.allows(STORED_SINCE.exactKeyLocks) || !this.#shard.isClaimed(key);
    const queue = this.#byKey.get(key);
    if (queue === undefined) return true;
    const unmet = new Set<string>();
    for (const waiter of queue.waiters) {
      if (unmet.size === queue.conditions.size) break;
      if (unmet.has(waiter.condition)) continue;
      const call = this.#callOf(waiter, key, mayExpire);
      if (!waiter.waiting.isServed(call, key)) {
        unmet.add(waiter.condition);
        continue;
      }
      unmet.clear();
      if (this.#mustYield(waiter.spec, key)) return false;
      const { args } = call;
      if (
        this.#shard.claimed.count !== 0 &&
        keyPositions(waiter.spec, args).some((at) => this.#shard.isClaimed(args[at] as string))
      )
        return false;
      this.#shard.entryMeter.beginAccepted();
      const answer = this.#recorded(
        args,
        runCall(this.#shard, waiter.spec, { args, atMs: call.nowMs }, true),
        call.nowMs,
      );
      this.#shard.observers.commandEnded();
      if (answer === null) continue;
      this.#remove(waiter);
      this.served++;
      const { record } = waiter;
      const sinceMs = waiter.spec.name === AWAIT_TURN ? this.#shard.machineTimeMs : record.sinceMs;
      this.#keepAnswer({ ...record, sinceMs, answer });
    }
    return true;
  }

  /** Reports the effects of the command `args`, which has just run, and returns its `answer`. */
  #recorded(args: readonly string[], answer: Reply, atMs = 0): Reply {
    const command = { type: "call", args, atMs };
    this.#shard.observers.applied(command, answer);
    return answer;
  }

  /** What `waiter` asks of `key` now. */
  #callOf({ record, waiting }: Waiter, key: string, writes: boolean): ShardContext {
    const { args, sinceMs } = record;
    const atMs = record.atMs === 0 ? 0 : record.atMs + Math.floor(this.#shard.machineTimeMs - sinceMs);
    return new ShardContext(this.#shard, { args: waiting.ofKey(args, key), atMs }, writes);
  }

  #end(name: string): WaitRecord | undefined {
    const waiter = this.#waiting.get(name);
    if (waiter !== undefined) {
      this.#remove(waiter, name);
      return waiter.record;
    }
    const answered = this.#answered.get(name);
    if (answered === undefined) return undefined;
    this.#answered.delete(name);
    const key = reservedBy(answered);
    const turns = key === undefined ? undefined : this.#turns.get(key);
    if (turns?.delete(answered) === true && turns.size === 0) this.#turns.delete(key as string);
    return answered;
  }

  /** What was taken last is put back first, so all is in its old order again. */
  #giveBack(ended: readonly (WaitRecord | undefined)[]): void {
    for (const record of [...ended].reverse()) {
      if (record === undefined) continue;
      const { args, answer } = record;
      if (typeof answer === "string") {
        waitingOf(this.#shard.commands, args)?.moveBack?.(
          new ShardContext(this.#shard, { args }, true),
          answer,
        );
        this.#shard.observers.applied(null, null);
      }
      const undo = undoing(this.#shard.commands, args, answer);
      const spec = undo === null ? null : checkedCommand(this.#shard.commands, { args: undo });
      if (undo === null || spec === null || spec instanceof ErrorReply) continue;
      this.#recorded(undo, spec.run(new ShardContext(this.#shard, { args: undo }, true)));
    }
  }

  /** Those that have their answer last, in the order in which they got it. */
  #ticketsOf(owner: BootNonce): number[] {
    return this.records().flatMap((record) => (record.owner === owner ? [record.ticket] : []));
  }
}

/** The call that puts back what the call `args` took with its `answer`; null when there is nothing to put back. */
export function undoing(
  commands: ShardCommands,
  args: readonly string[],
  answer: Reply,
): readonly string[] | null {
  return Array.isArray(answer) ? (waitingOf(commands, args)?.undo?.(args, answer) ?? null) : null;
}

/**
 * Whether the call `args` may be sent again after the shard has dropped it, possibly together with its answer. False for XREADGROUP, whose
 * entries would stay pending unseen, and for XREAD from `$`, which would skip what was added in between.
 */
export function isRepeatable(commands: ShardCommands, args: readonly string[]): boolean {
  return isReversible(commands, args) && !readsFromNow(commands, args);
}

/** Whether `args` names a position that the shard resolves when the call begins, as `$` of XREAD. */
export function readsFromNow(commands: ShardCommands, args: readonly string[]): boolean {
  return waitingOf(commands, args)?.kept !== undefined && args.includes("$");
}

/** Whether the shard can put back everything that the call `args` takes. True for calls that only read. */
export function isReversible(commands: ShardCommands, args: readonly string[]): boolean {
  const spec = checkedCommand(commands, { args });
  if (spec instanceof ErrorReply || !spec.flags.includes("write")) return true;
  return (spec.waits?.undo ?? spec.waits?.moveBack) !== undefined;
}

/** Whether it misses nothing when it is ended, and made once more with the same arguments. */
function canBeginAnew(commands: ShardCommands, { args, answer }: WaitRecord): boolean {
  const waiting = waitingOf(commands, args);
  if (answer === null) return waiting?.kept === undefined;
  return args[0] === AWAIT_TURN || (waiting?.undo ?? waiting?.moveBack) !== undefined;
}

/** Returns the key that `record` reserves, if it is an answered `await-turn`. */
function reservedBy({ args, answer }: WaitRecord): string | undefined {
  return args[0] === AWAIT_TURN && typeof answer === "number" ? args[1] : undefined;
}

function waitedKeys(spec: ShardCommand, args: readonly string[]): string[] {
  const positions = spec.waits?.keys?.(args) ?? keyPositions(spec, args);
  return [...new Set(positions.map((at) => args[at] as string))];
}

function waitingOf(commands: ShardCommands, args: readonly string[]): Waiting | undefined {
  const spec = checkedCommand(commands, { args });
  return spec instanceof ErrorReply ? undefined : spec.waits;
}

function addCount<Key>(counts: Map<Key, number>, key: Key, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

function nameOf(owner: BootNonce, ticket: number): string {
  return `${owner}:${ticket}`;
}
