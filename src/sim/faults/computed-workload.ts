/**
 * Programs cache the rows of a database with `getOrSet`, change rows, and then invalidate them by key, by tag or with their namespace. Checks that
 * no call returns a row older than an invalidation that was acknowledged before the call began, that a full node refuses no invalidation,
 * and that tag records end with their values.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Namespace } from "../../library/api/namespace.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, drawCallOptions, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramStep } from "./program-faults.ts";

const NAMESPACE = "rows";
/** A cached row is its version. This value stands for a row that a program has put, and is never outdated. */
const PUT = -1;
/** A row is missing from the database in every version that is a multiple of this. */
const MISSING_EVERY = 4;
const RECORDS_END_WITHIN_MS = 15_000;
const POLL_MS = 500;
/** The number of filler keys, which is more than a shard holds under small limits. */
const FILLERS = 32;

interface Row {
  readonly key: string;
  /** The tag that is passed in the options of `getOrSet`. */
  readonly tag: string;
  /** The tag that the loader adds. */
  readonly lateTag: string;
  version: number;
  /** The newest version whose invalidation was acknowledged. */
  floor: number;
}

export class ComputedWorkload implements CheckedWorkload {
  readonly options = {
    kind: "computed-values",
    does: "cache and invalidate rows",
    tasksMax: 6,
    stepsMax: 40,
    thinkMs: 60,
  } as const;
  readonly promise = "getOrSet neither stores nor serves an invalidated value, and tag records end";
  /** The guard of the last key does not hash to the shard of its value. */
  readonly #rows: readonly Row[] = ["a", "b", "{c}", "d}"].map((key, at) => ({
    key,
    tag: `given-${at % 2}`,
    lateTag: `added-${at >> 1}`,
    version: 1,
    floor: 1,
  }));
  #violation: string | null = null;

  /** Ignores evictions, because the invariants must hold despite them. */
  evicted(): void {}

  draw(random: Random): ProgramStep {
    const [row, other] = random.shuffle([...this.#rows]) as [Row, Row];
    const choice = random.nextBelow(44);
    if (choice >= 42) return (program) => this.#invalidateDuringLoad(program, row);
    if (choice >= 40) return this.#drawEvictedInvalidation(random, row);
    if (choice < 22) return this.#drawLoad(random, choice < 16 ? [row] : [row, other]);
    if (choice < 28) return (program) => this.#read(program, row);
    if (choice < 31) return (program) => change([row], () => rowsOf(program).delete(row.key));
    if (choice < 33) {
      const ttlMs = random.nextBetween(1, 100);
      return (program) => change([row], () => rowsOf(program).put(row.key, PUT, { ttlMs }));
    }
    if (choice < 34) return (program) => change(this.#rows, () => rowsOf(program).clear());
    const tag = choice < 37 ? row.tag : row.lateTag;
    return (program) => this.#invalidate(program, tag);
  }

  async check(program: Program): Promise<string | null> {
    for (const row of this.#rows) await this.#read(program, row);
    if (this.#violation !== null) return this.#violation;
    let left = "";
    for (let waitedMs = 0; waitedMs < RECORDS_END_WITHIN_MS; waitedMs += POLL_MS) {
      const records = await outcomeOf(this.#recordsAfterClear(program));
      left = records instanceof CremaError ? records.message : records.join(", ");
      if (left === "") return null;
      await sleep(program.process, POLL_MS);
    }
    return `tag records outlive their values: ${left}`;
  }

  async #recordsAfterClear(program: Program): Promise<readonly string[]> {
    await rowsOf(program).clear();
    const records: string[] = [];
    for await (const tag of program.cache.namespace("tag").keys()) records.push(tag);
    return records;
  }

  #drawLoad(random: Random, rows: readonly Row[]): ProgramStep {
    const loadMs = drawDurationMs(random, random.nextBelow(4) === 0 ? 1_500 : 80, 6_000);
    const optionsFor = random.nextBelow(4) === 0 ? drawCallOptions(random) : () => ({});
    const terms = {
      tags: [...new Set(rows.map(({ tag }) => tag))],
      ttlMs: random.nextBetween(200, 20_000),
      staleMs: random.nextBelow(2) * 5_000,
      nullTtlMs: random.nextBelow(3) * 5_000,
      loadIfUnreachable: random.nextBelow(4) === 0,
    };
    return async (program) => {
      const floors = rows.map(({ floor }) => floor);
      const values = await outcomeOf(
        rowsOf(program).getOrSetMany(
          rows.map(({ key }) => key),
          async (keys, { addTags }) => {
            const asked = keys.map((key) => rows.find((row) => row.key === key) as Row);
            const read = asked.map(({ version }) => (version % MISSING_EVERY === 0 ? null : version));
            await sleep(program.process, loadMs);
            for (const { key, lateTag } of asked) addTags(key, [lateTag]);
            return read;
          },
          { ...terms, ...optionsFor(program) },
        ),
      );
      if (values instanceof CremaError) return;
      for (const [at, row] of rows.entries()) {
        // A miss stands for the newest version in which the row was missing.
        const version = values[at] ?? row.version - (row.version % MISSING_EVERY);
        this.#checkVersion(`getOrSet on ${program.name}`, row, version, floors[at] as number);
      }
    };
  }

  /** During a load, a tag is invalidated and one shard is filled, which may evict the record of that. */
  #drawEvictedInvalidation(random: Random, row: Row): ProgramStep {
    const slot = random.nextBelow(1_000);
    const fillers = Array.from({ length: FILLERS }, (_, at) => `{${slot}}${at}`);
    return (program) =>
      this.#invalidateDuringLoad(program, row, async () => {
        const filler = program.cache.namespace<number>("filler");
        await Promise.all(fillers.map((key) => outcomeOf(filler.put(key, 0, { ttlMs: 2 * POLL_MS }))));
        await sleep(program.process, POLL_MS);
      });
  }

  /**
   * Invalidates a tag at the very start of the load that adds it, and then reads the row. Without `prolong`, the load is so short that only
   * the rounding of clocks decides which came first.
   */
  async #invalidateDuringLoad(program: Program, row: Row, prolong?: () => Promise<void>): Promise<void> {
    await outcomeOf(
      rowsOf(program).getOrSet(
        row.key,
        async ({ addTags }) => {
          const { version } = row;
          await this.#invalidate(program, row.lateTag);
          await prolong?.();
          addTags([row.lateTag]);
          return version;
        },
        { tags: [row.tag], ttlMs: 5_000 },
      ),
    );
    await this.#read(program, row);
  }

  #invalidate({ cache, name }: Program, tag: string): Promise<void> {
    const tagged = this.#rows.filter((row) => row.tag === tag || row.lateTag === tag);
    return change(tagged, () => {
      const invalidation = cache.invalidateTag(tag);
      invalidation.catch((error: unknown) => {
        if (error instanceof CremaError && error.code === "CREMA_CAPACITY")
          this.#violation ??= `invalidateTag on ${name} was refused for lack of memory`;
      });
      return invalidation;
    });
  }

  async #read(program: Program, row: Row): Promise<void> {
    const { floor } = row;
    const version = await outcomeOf(rowsOf(program).consistentGet(row.key));
    if (typeof version === "number")
      this.#checkVersion(`consistentGet on ${program.name}`, row, version, floor);
  }

  #checkVersion(call: string, { key }: Row, version: number, floor: number): void {
    if (version !== PUT && version < floor)
      this.#violation ??= `${call} returned version ${version} of ${key} after the invalidation for version ${floor}`;
  }
}

function rowsOf({ cache }: Program): Namespace<number> {
  return cache.namespace<number>(NAMESPACE);
}

/** Changes `rows` in the database, and then invalidates them. */
async function change(rows: readonly Row[], invalidate: () => Promise<unknown>): Promise<void> {
  const changed = rows.map((row) => ({ row, version: ++row.version }));
  if ((await outcomeOf(invalidate())) instanceof CremaError) return;
  for (const { row, version } of changed) row.floor = Math.max(row.floor, version);
}
