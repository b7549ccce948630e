/**
 * Programs that want the same locks, each with the clock of its machine, and a book of who believed to hold what. Whoever looks at its lock while a
 * later holder has it already is one holder too many.
 */
import { CremaError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import type { Program } from "../program.ts";
import { drawDurationMs, type Fault } from "./fault.ts";
import { type ProgramStep, programsFault } from "./program-faults.ts";

const NAMES = ["one", "two"];
const PROGRAMS_MAX = 8;
const LOCKS_MAX = 20;
const TTL_MS = { min: 150, max: 1_000 };
const TIMEOUT_MS = 4_000;
const HOLD_MS = 600;
const THINK_MS = 100;
const LOOK_MS = 15;

export class LockBooks {
  /** By name: the highest token that anybody was given. */
  readonly #tokens = new Map<string, number>();
  readonly #void = new Set<string>();
  /** What was wrong first; null: nothing. */
  wrong: string | null = null;

  /** A leader has chosen `key` for removal: a lock that is gone can be had again. */
  evicted(key: string): void {
    this.#void.add(key);
  }

  newest(name: string): number {
    return this.#tokens.get(name) ?? 0;
  }

  /** `before`: the newest token when it was asked for. */
  acquired(name: string, token: number, before: number): void {
    if (token <= before) this.#tell(name, `was given the token ${token} after ${before}`);
    this.#tokens.set(name, Math.max(token, this.newest(name)));
  }

  /** Its holder has just looked, and believes that it has the lock. */
  believed(name: string, token: number): void {
    const newest = this.newest(name);
    if (newest > token) this.#tell(name, `was held by ${token} and ${newest} at once`);
  }

  #tell(name: string, what: string): void {
    if (!this.#void.has(`lock:${name}`)) this.wrong ??= `the lock ${name} ${what}`;
  }
}

export function lockFaults(books: LockBooks): readonly Fault[] {
  const draw = (random: Random): ProgramStep => {
    const name = NAMES[random.nextBelow(NAMES.length)] as string;
    const ttlMs = random.nextBetween(TTL_MS.min, TTL_MS.max);
    const holdMs = drawDurationMs(random, HOLD_MS, HOLD_MS * 8);
    return (program) => hold(program, books, name, ttlMs, holdMs);
  };
  const options = { does: "lock", tasksMax: PROGRAMS_MAX, stepsMax: LOCKS_MAX, thinkMs: THINK_MS };
  return [programsFault({ draw }, { kind: "locks", ...options })];
}

async function hold(
  { cache, process }: Program,
  books: LockBooks,
  name: string,
  ttlMs: number,
  holdMs: number,
): Promise<void> {
  const before = books.newest(name);
  try {
    const lock = await cache.lock(name, { ttlMs, timeoutMs: TIMEOUT_MS });
    books.acquired(name, lock.token, before);
    const untilMs = process.nowMs() + holdMs;
    // It looks once more when its time is over: it may have slept until then.
    while (lock.isHeld) {
      books.believed(name, lock.token);
      if (process.nowMs() >= untilMs) break;
      await new Promise<void>((resolve) => process.setTimer(LOOK_MS, resolve));
    }
    await lock.release();
  } catch (error) {
    // It was not given, or nobody can say so.
    if (!(error instanceof CremaError)) throw error;
  }
}
