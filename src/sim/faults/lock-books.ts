/**
 * Checks what simulated programs observe of their locks, at the virtual moment at which they observe it. The rules for order and
 * for failed calls also look at the lock table of the most advanced replica.
 */
import type { ClusterId } from "../../foundation/base/ids.ts";
import type { TicketName, TicketRecord } from "../../storage/shard/locks/lock-records.ts";
import type { LockTable } from "../../storage/shard/locks/lock-table.ts";
import type { FleetLife } from "../machine.ts";
import type { Program } from "../program.ts";

/** The maximum number of failed calls whose tickets are still checked. */
const WITHDRAWN_MAX = 32;

export const LOCK_RULES = Object.freeze({
  "lock-exclusion": "a lock has no more holders than it allows",
  "lock-tokens": "fencing tokens rise",
  "lock-order": "waiters are served in order",
  "lock-signal": "a holder's signal aborts before its successor begins",
  "lock-refusal": "a call that fails without `ambiguous` leaves no ticket",
  "lock-liveness": "every waiter is served once the faults have ended",
});

export type LockRule = keyof typeof LOCK_RULES;

/** One call for a lock. */
export interface LockCall {
  readonly program: Program;
  readonly tableName: string;
  /** Holders that may share the lock with this one, plus 1; Infinity for a reader. */
  readonly permits: number;
  /** The highest token that any program had when the call began. */
  readonly tokenBefore: number;
  /** Tickets that were queued when the call began. */
  readonly ahead: readonly TicketRecord[];
}

/** A grant, until its program begins to release it. */
export interface Holding {
  readonly call: LockCall;
  readonly token: number;
  readonly signal: AbortSignal;
  isHeld(): boolean;
  /** False while its process is dead or paused, or has timers to catch up on. */
  isAwake(): boolean;
}

interface Book {
  readonly holdings: Set<Holding>;
  readonly tokens: Set<number>;
  highest: number;
}

interface Withdrawn {
  readonly call: LockCall;
  readonly ticket: TicketName;
  /** The log index from which the ticket must be absent. */
  readonly index: number;
}

export class LockBooks {
  /** The first violation. */
  wrong: { readonly rule: LockRule; readonly details: string } | null = null;
  readonly #lives: () => readonly FleetLife[];
  /** The lock histories, by cluster and name, because a second cluster has locks of its own. */
  readonly #books = new Map<string, Book>();
  readonly #withdrawn: Withdrawn[] = [];

  constructor(lives: () => readonly FleetLife[]) {
    this.#lives = lives;
  }

  begin(program: Program, tableName: string, permits: number): LockCall {
    const call = { program, tableName, permits, tokenBefore: 0, ahead: [] };
    const ahead = waitersOf(this.#newest(call)?.locks, tableName);
    return { ...call, tokenBefore: this.#bookOf(call).highest, ahead };
  }

  /** Checks a grant. */
  granted(holding: Holding): void {
    const { call, token } = holding;
    const book = this.#bookOf(call);
    // An exclusive holder must be above every earlier one, also those granted while it waited.
    const floor = call.permits === 1 && holding.isHeld() ? book.highest : call.tokenBefore;
    if (token <= floor || book.tokens.has(token))
      this.fail("lock-tokens", call, `got ${token} after ${floor}`);
    book.tokens.add(token);
    book.highest = Math.max(book.highest, token);
    book.holdings.add(holding);
    this.look(holding);
    if (holding.isHeld() && this.#overfills(holding, (other) => other.isAwake() && !other.signal.aborted))
      this.fail("lock-signal", call, `got ${token} while the signal of a running holder had not aborted`);
    this.#checkOrder(holding);
    this.#checkWithdrawn();
  }

  look(holding: Holding): void {
    if (holding.isHeld() && this.#overfills(holding, (other) => other.isHeld()))
      this.fail("lock-exclusion", holding.call, `holds ${holding.token} beside too many others`);
  }

  ended(holding: Holding): void {
    for (const { holdings } of this.#books.values()) holdings.delete(holding);
  }

  /** Records a call that has ended without a grant and without `ambiguous`. */
  refused(call: LockCall, ticket: TicketName): void {
    const { router } = call.program.source;
    this.#withdrawn.push({ call, ticket, index: router.floorOf(router.shardOf(call.tableName)) });
    if (this.#withdrawn.length > WITHDRAWN_MAX) this.#withdrawn.shift();
    this.#checkWithdrawn();
  }

  fail(rule: LockRule, { program, tableName }: LockCall, what: string): void {
    const atMs = program.process.nowMs().toFixed(0);
    this.wrong ??= { rule, details: `${tableName}: ${program.name} ${what}, at ${atMs} on its clock` };
  }

  #overfills(holding: Holding, counts: (other: Holding) => boolean): boolean {
    const holders = [...this.#bookOf(holding.call).holdings].filter(
      (each) => each === holding || counts(each),
    );
    return holders.some(({ call }) => holders.length > call.permits);
  }

  /** Checks that a grant overtook no earlier waiter. A dropped and requeued waiter has a new arrival time, and may be overtaken. */
  #checkOrder({ call, token }: Holding): void {
    const locks = this.#newest(call)?.locks;
    if (locks === undefined || locks.tokens.last < token) return;
    const passed = waitersOf(locks, call.tableName).find(({ place, atMs }) =>
      call.ahead.some((before) => before.place === place && before.atMs === atMs),
    );
    if (passed !== undefined)
      this.fail("lock-order", call, `got ${token} before the waiter at ${passed.place}`);
  }

  #checkWithdrawn(): void {
    for (const { call, ticket, index } of this.#withdrawn) {
      const replica = this.#newest(call);
      if (replica !== undefined && replica.appliedIndex >= index && replica.locks.find(ticket) !== undefined)
        this.fail("lock-refusal", call, `left its ticket ${ticket.id} behind`);
    }
  }

  #newest({ program, tableName }: LockCall): { appliedIndex: number; locks: LockTable } | undefined {
    const cluster = clusterOf(program);
    if (cluster === null) return undefined;
    const shard = program.source.router.shardOf(tableName);
    return this.#lives()
      .flatMap(({ node }) => (node.clusterId === cluster ? (node.shards.machine(shard)?.cache ?? []) : []))
      .sort((one, other) => other.appliedIndex - one.appliedIndex)[0];
  }

  #bookOf({ program, tableName }: LockCall): Book {
    const key = `${clusterOf(program)} ${tableName}`;
    const book = this.#books.get(key) ?? { holdings: new Set(), tokens: new Set(), highest: 0 };
    this.#books.set(key, book);
    return book;
  }
}

function clusterOf({ source }: Program): ClusterId | null {
  return "clusterId" in source ? source.clusterId : (source.map?.clusterId ?? null);
}

function waitersOf(locks: LockTable | undefined, name: string): readonly TicketRecord[] {
  const tickets = (locks?.records() ?? []).flatMap((each) =>
    each.type === "lock" && each.name === name ? each.tickets : [],
  );
  return tickets.filter(({ state }) => state === "waiting");
}
