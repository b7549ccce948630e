/**
 * Programs that write keys with a lease, and that write only while they hold a lock. These rules are checked:
 * - a key exists as long as its program believes in the lease;
 * - it is gone when a release has succeeded, and some time after the lease has ended in any other way;
 * - a key that was written again without the lease stays;
 * - no guarded write of a former holder takes effect after the next holder has got the lock.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Lock } from "../../library/api/locks/lock.ts";
import type { Lease } from "../../requests/contracts/lease.ts";
import type { Fleet } from "../fleet.ts";
import { pick } from "../pick.ts";
import { memberProgram, type Program } from "../program.ts";
import { type CheckedWorkload, eventually, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs, isUp } from "./fault.ts";
import type { ProgramOptions, ProgramStep } from "./program-faults.ts";

const TTL_MS = { min: 200, max: 1_500 };
const KEYS_MAX = 6;
const LOOKS_MAX = 8;
const LOCKS = 4;
const LOCK_WAIT_MS = 3_000;
const GUARDED_WRITES_MAX = 6;
/** About the time from the first message of a transaction to its last. */
const FREEZE_WITHIN_MS = 2;

interface Plan {
  readonly ttlMs: number;
  readonly pausesMs: readonly number[];
  readonly keys: readonly string[];
  readonly isOneTransaction: boolean;
}

interface GuardPlan {
  readonly name: string;
  readonly sharesLease: boolean;
  readonly pausesMs: readonly number[];
  /** The time from the beginning of a write until its client is paused, or null. */
  readonly freezesAfterMs: number | null;
}

export class KeyLeaseWorkload implements CheckedWorkload {
  readonly options: ProgramOptions = {
    kind: "key-leases",
    does: "hold leases",
    tasksMax: 3,
    stepsMax: 6,
    thinkMs: 100,
  };
  readonly promise = "keys end with their lease, and a former holder of a lock writes nothing";
  /** The keys that may have been written with a lease, and certainly not without one afterwards. */
  readonly #leased = new Set<string>();
  readonly #detached = new Set<string>();
  readonly #fleet: () => Fleet;
  #lastId = 0;
  #wrong: string | null = null;
  #hasEvictions = false;

  constructor(fleet: () => Fleet) {
    this.#fleet = fleet;
  }

  draw(random: Random): ProgramStep {
    const id = ++this.#lastId;
    const ttlMs = random.nextBetween(TTL_MS.min, TTL_MS.max);
    const drawPauses = (countMax: number, typicalMs: number): number[] =>
      Array.from({ length: random.nextBetween(1, countMax) }, () => drawDurationMs(random, typicalMs, ttlMs));
    if (random.nextBelow(2) === 0) {
      const plan: GuardPlan = {
        name: `guarded:${random.nextBelow(LOCKS)}`,
        sharesLease: random.nextBelow(2) === 0,
        pausesMs: drawPauses(GUARDED_WRITES_MAX, 10),
        freezesAfterMs: pick(random, [null, null, 0, random.nextFloat() * FREEZE_WITHIN_MS]),
      };
      return (program) => this.#writeGuarded(program, plan);
    }
    const keys = Array.from({ length: random.nextBetween(2, KEYS_MAX) }, (_, at) => `leased:${id}:${at}`);
    const pausesMs = drawPauses(LOOKS_MAX, ttlMs / 2);
    const plan = { ttlMs, pausesMs, keys, isOneTransaction: random.nextBelow(3) === 0 };
    return (program) => this.#register(program, plan);
  }

  evicted(): void {
    this.#hasEvictions = true;
  }

  async check(program: Program): Promise<string | null> {
    const firstWith = async (keys: ReadonlySet<string>, isPresent: boolean): Promise<string | undefined> => {
      const found = await Promise.all([...keys].map((key) => outcomeOf(program.cache.contains(key))));
      return [...keys].find((_, at) => found[at] !== !isPresent);
    };
    return (
      this.#wrong ??
      eventually(program, async () => {
        const [left, lost] = [await firstWith(this.#leased, true), await firstWith(this.#detached, false)];
        if (left !== undefined) return `${left} has outlived its lease`;
        return lost === undefined || this.#hasEvictions ? null : `${lost} was detached, and is gone`;
      })
    );
  }

  async #register(program: Program, plan: Plan): Promise<void> {
    const { cache, process, name } = program;
    const lease = await outcomeOf(cache.lease({ ttlMs: plan.ttlMs }));
    if (lease instanceof CremaError) return;
    const [detached, ...written] = await this.#write(program, lease, plan);
    if (detached !== undefined) {
      this.#leased.delete(detached);
      if (!((await outcomeOf(cache.put(detached, "plain", { ttlMs: 0 }))) instanceof CremaError))
        this.#detached.add(detached);
    }
    const read = (): Promise<unknown[]> => Promise.all(written.map((key) => outcomeOf(cache.contains(key))));
    for (const pauseMs of plan.pausesMs) {
      await sleep(process, pauseMs);
      const missing = written[(await read()).indexOf(false)];
      if (!lease.isHeld) break;
      if (missing !== undefined) this.#wrong ??= `${missing} is gone, although ${name} holds its lease`;
    }
    if ((await outcomeOf(lease.release())) !== true) return;
    const left = written[(await read()).indexOf(true)];
    if (left !== undefined) this.#wrong ??= `${left} exists, although ${name} has released its lease`;
  }

  /** Returns the keys that were certainly written. Some are written twice, which outdates their first attachment. */
  async #write({ cache }: Program, lease: Lease, { keys, isOneTransaction }: Plan): Promise<string[]> {
    for (const key of keys) this.#leased.add(key);
    const isDone = (outcome: unknown): boolean => outcome !== null && !(outcome instanceof CremaError);
    if (isOneTransaction) {
      const puts = keys.map((key) => ({ type: "put", key, value: "leased", lease }) as const);
      return isDone(await outcomeOf(cache.transaction(puts))) ? [...keys] : [];
    }
    const outcomes = await Promise.all(
      [...keys, ...keys.slice(-2)].map((key) => outcomeOf(cache.put(key, "leased", { lease }))),
    );
    // A write with an unknown outcome could still take effect after a later one.
    return outcomes.every(isDone) ? [...keys] : [];
  }

  async #writeGuarded(program: Program, plan: GuardPlan): Promise<void> {
    const { cache } = program;
    const lease = plan.sharesLease ? await outcomeOf(cache.lease({ ttlMs: TTL_MS.min })) : undefined;
    if (lease instanceof CremaError) return;
    const lifetime = lease === undefined ? { ttlMs: TTL_MS.min } : { lease };
    const lock = await outcomeOf(cache.lock(plan.name, { ...lifetime, timeoutMs: LOCK_WAIT_MS }));
    if (!(lock instanceof CremaError)) {
      await this.#writeWhileHeld(program, lock, plan);
      await outcomeOf(lock.release());
    }
    if (lease !== undefined) await outcomeOf(lease.release());
  }

  /** Stores the token of `lock` again and again. While it holds the lock, no other token may appear. */
  async #writeWhileHeld(program: Program, lock: Lock, plan: GuardPlan): Promise<void> {
    const key = `${plan.name}:token`;
    const write = { type: "put", key, value: `${lock.token}`, ttlMs: 0 } as const;
    let expected = await outcomeOf(program.cache.consistentGet(key));
    for (const pauseMs of plan.pausesMs) {
      if (expected instanceof CremaError) return;
      const writing = outcomeOf(program.cache.transaction([lock.ifHeld, { type: "get", key }, write]));
      if (plan.freezesAfterMs !== null && "client" in program)
        this.#freeze(program, plan, plan.freezesAfterMs);
      const results = await writing;
      if (results === null || results instanceof CremaError) return;
      const [, found] = results;
      if (found !== null && (found !== expected || Number(found) > lock.token))
        this.#wrong ??= `${program.name} has token ${lock.token}, and found ${found} after ${expected} in ${key}`;
      expected = write.value;
      await sleep(program.process, pauseMs);
    }
  }

  /** Pauses a client during a write for longer than its lock lasts, and lets a member take the lock meanwhile. */
  #freeze({ process }: Program, { name }: GuardPlan, afterMs: number): void {
    const fleet = this.#fleet();
    const pause = (): void => {
      if (!process.running) return;
      process.pause();
      fleet.clock.setTimer(2 * TTL_MS.min, () => process.resume());
    };
    if (afterMs === 0) pause();
    else fleet.clock.setTimer(afterMs, pause);
    const rival = fleet.lives.find(
      (life) => isUp(life) && !fleet.isStray(life) && life.node.control.isListed,
    );
    const plan = { name, sharesLease: false, pausesMs: [2 * TTL_MS.min, 0], freezesAfterMs: null };
    rival?.process.setTimer(0, () => void this.#writeGuarded(memberProgram(rival), plan));
  }
}
