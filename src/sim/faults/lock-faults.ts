/**
 * Programs that contend for a read/write lock, a semaphore and an election. Calls wait, try, time out or are aborted.
 * `lock-books.ts` judges what they observe.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Lock, LockOptions } from "../../library/api/locks/lock.ts";
import { lockName, semaphoreName } from "../../storage/shard/locks/lock-names.ts";
import type { Fleet } from "../fleet.ts";
import type { Program } from "../program.ts";
import { drawDurationMs, type Fault } from "./fault.ts";
import { type Holding, LockBooks, type LockCall } from "./lock-books.ts";
import {
  type ProgramOptions,
  type ProgramStep,
  type ProgramWorkload,
  programsFault,
} from "./program-faults.ts";

const OPTIONS: ProgramOptions = { kind: "locks", does: "lock", tasksMax: 3, stepsMax: 30, thinkMs: 100 };
const PROGRAMS = 3;
const NAME = "one";
const PERMITS = 2;
const TTL_MS = { min: 150, max: 2_500, maxIfSlow: 500 };
const PATIENCE_MS = 1_500;
/** Most holders are quick, so that the queue moves. Some hold across several renewals. */
const HOLD_MS = { quick: 20, slow: 1_200 };
const LOOK_MS = 25;
/** For all queues to drain after the faults. */
const DRAIN_MS = 40_000;
const KINDS = ["write", "write", "write", "read", "read", "permit", "permit"] as const;
const MANNERS = ["wait", "wait", "wait", "time-out", "abort", "try", "wait"] as const;

interface Plan {
  readonly kind: (typeof KINDS)[number];
  readonly manner: (typeof MANNERS)[number];
  readonly ttlMs: number;
  readonly patienceMs: number;
  readonly holdMs: number;
}

export class LockWorkload implements ProgramWorkload {
  readonly books: LockBooks;
  readonly #fleet: () => Fleet;
  readonly #waiting = new Set<LockCall>();
  #isDraining = false;

  constructor(fleet: () => Fleet) {
    this.#fleet = fleet;
    this.books = new LockBooks(() => fleet().lives);
  }

  /** Each injection starts several programs, so that they contend. */
  get fault(): Fault {
    const one = programsFault(this, OPTIONS);
    return {
      kind: OPTIONS.kind,
      inject: (tools) =>
        Array.from({ length: PROGRAMS }, () => one.inject?.(tools) ?? [])
          .flat()
          .join(", ") || null,
    };
  }

  draw(random: Random): ProgramStep {
    const isSlow = random.nextBelow(6) === 0;
    const typicalMs = isSlow ? HOLD_MS.slow : HOLD_MS.quick;
    const plan: Plan = {
      kind: KINDS[random.nextBelow(KINDS.length)] ?? "write",
      manner: MANNERS[random.nextBelow(MANNERS.length)] ?? "wait",
      ttlMs: random.nextBetween(TTL_MS.min, isSlow ? TTL_MS.maxIfSlow : TTL_MS.max),
      patienceMs: 1 + drawDurationMs(random, PATIENCE_MS, PATIENCE_MS * 4),
      holdMs: drawDurationMs(random, typicalMs, typicalMs * 4),
    };
    if (random.nextBelow(8) === 0) return (program) => this.#stand(program, plan);
    return (program) => this.#use(program, plan);
  }

  /** After the faults: every program that can reach its cluster must get what it waits for. */
  async drain(): Promise<void> {
    const fleet = this.#fleet();
    const waiting = (): LockCall[] => [...this.#waiting].filter(({ program }) => program.process.running);
    this.#isDraining = true;
    if (await fleet.clock.runUntil(() => waiting().length === 0, DRAIN_MS)) return;
    for (const call of waiting()) {
      const reaches = call.program.cache.contains(call.tableName).then(
        () => true,
        () => false,
      );
      if ((await fleet.settle(reaches, DRAIN_MS)) && (await reaches) && this.#waiting.has(call))
        this.books.fail("lock-liveness", call, "still waits");
    }
  }

  async #use(program: Program, plan: Plan): Promise<void> {
    const { kind } = plan;
    const tableName = kind === "permit" ? semaphoreName(NAME) : lockName(NAME);
    const permits = { write: 1, read: Number.POSITIVE_INFINITY, permit: PERMITS }[kind];
    const { router } = program.source;
    const call = this.books.begin(program, tableName, permits);
    const { owner } = router.locks.pollerOf(router.shardOf(tableName));
    const ticket = { owner, id: router.locks.nextTicketId() + 1 };
    let lock: Lock | null = null;
    let isAmbiguous = false;
    this.#waiting.add(call);
    const asked = ask(program, plan);
    // Keeps another call from getting this id, if this one has failed before it drew one.
    router.locks.nextTicketId();
    try {
      lock = await asked;
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      isAmbiguous = error.ambiguous;
    }
    this.#waiting.delete(call);
    if (lock === null) {
      if (!isAmbiguous) this.books.refused(call, ticket);
      return;
    }
    const held = lock;
    await this.#hold({ call, token: lock.token, signal: lock.signal, isHeld: () => held.isHeld }, plan);
    await lock.release().catch((error: unknown) => {
      if (!(error instanceof CremaError)) throw error;
    });
  }

  /** Stands for one term, or until its patience ends. */
  async #stand(program: Program, plan: Plan): Promise<void> {
    const call = this.books.begin(program, lockName(`election:${NAME}`), 1);
    const election = program.cache.elect(NAME, { ttlMs: plan.ttlMs });
    await new Promise<void>((resolve) => {
      const timer = program.process.setTimer(plan.patienceMs, resolve);
      const stop = election.on("elected", (term) => {
        stop();
        timer.cancel();
        resolve(this.#hold({ call, ...term, isHeld: () => election.leadership === term }, plan));
      });
    });
    await election.resign();
  }

  async #hold(grant: Omit<Holding, "isAwake">, { holdMs }: Plan): Promise<void> {
    const { process } = grant.call.program;
    let lookedMs = process.nowMs();
    let wokeMs = Number.NEGATIVE_INFINITY;
    const isAwake = (): boolean =>
      process.running && process.nowMs() - lookedMs <= LOOK_MS + 1 && process.nowMs() > wokeMs;
    const holding = { ...grant, isAwake };
    this.books.granted(holding);
    const untilMs = lookedMs + holdMs;
    while (!grant.signal.aborted && !this.#isDraining && lookedMs < untilMs) {
      const delayMs = Math.min(LOOK_MS, untilMs - lookedMs + 1);
      await sleep(process, delayMs);
      if (process.nowMs() - lookedMs > delayMs + 1) wokeMs = process.nowMs();
      lookedMs = process.nowMs();
      this.books.look(holding);
    }
    this.books.ended(holding);
  }
}

function ask({ cache, process }: Program, { kind, manner, ttlMs, patienceMs }: Plan): Promise<Lock | null> {
  if (manner === "try") {
    if (kind === "permit") return cache.trySemaphore(NAME, PERMITS, { ttlMs });
    return kind === "read" ? cache.tryReadLock(NAME, { ttlMs }) : cache.tryLock(NAME, { ttlMs });
  }
  const stop = new AbortController();
  if (manner === "abort") process.setTimer(patienceMs, () => stop.abort());
  const timeoutMs = manner === "time-out" ? patienceMs : Number.POSITIVE_INFINITY;
  const options: LockOptions = { ttlMs, timeoutMs, signal: stop.signal };
  if (kind === "permit") return cache.semaphore(NAME, PERMITS, options);
  return kind === "read" ? cache.readLock(NAME, options) : cache.lock(NAME, options);
}
