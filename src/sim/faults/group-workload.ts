/**
 * Consumers that iterate over a stream as a group while entries are added and deleted. A consumer is aborted and starts again under its name,
 * and a client may stall for longer than a shard keeps its blocking read. A consumer must have seen every entry that is pending for it before the
 * one it gets, and must get no entry that was deleted before its read.
 */

import type { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { listOf, textOf } from "../../library/api/collections/collection.ts";
import type { Program } from "../program.ts";
import { abortAfter, type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramStep } from "./program-faults.ts";

const GROUP = "workers";
const SHARED_STREAM = "outbox";
/** A shard drops the blocking calls of a silent process after 5 s. */
const STALL_MS = 7_000;
/** The time allowed for a consumer to begin waiting. */
const START_MS = 300;

interface Job {
  readonly number: number;
}

export class GroupWorkload implements CheckedWorkload {
  readonly options = {
    kind: "groups",
    does: "consume streams",
    tasksMax: 4,
    stepsMax: 12,
    thinkMs: 30,
  } as const;
  readonly promise = "a consumer skips no entry and gets no deleted one";
  readonly #world: () => Pick<Clock, "setTimer">;
  readonly #evicted = new Set<string>();
  /** The first violation on each stream. */
  readonly #violations = new Map<string, string>();
  #lastNumber = 0;

  /** `world`: a clock that runs while a program is paused. */
  constructor(world: () => Pick<Clock, "setTimer">) {
    this.#world = world;
  }

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  draw(random: Random): ProgramStep {
    const choice = random.nextBelow(20);
    if (choice < 12) return async (program) => void (await this.#add(program, SHARED_STREAM));
    if (choice === 12) return (program) => this.#stall(program);
    const forMs = drawDurationMs(random, 300, 3_000);
    return async (program) => {
      const consumer = `consumer-${++this.#lastNumber}`;
      const [unacknowledged] = await this.#consume(program, SHARED_STREAM, consumer, forMs, false);
      if (unacknowledged !== undefined)
        await outcomeOf(program.source.cache.collections.ask(["xdel", SHARED_STREAM, unacknowledged]));
      await this.#consume(program, SHARED_STREAM, consumer, forMs + START_MS, true);
    };
  }

  async check(): Promise<string | null> {
    for (const [stream, violation] of this.#violations) if (!this.#evicted.has(stream)) return violation;
    return null;
  }

  #add({ cache }: Program, stream: string): Promise<string | CremaError> {
    return outcomeOf(cache.stream<Job>(stream).add({ number: ++this.#lastNumber }));
  }

  /** An entry arrives for the only consumer of a stream while its process is paused, and another one afterwards. */
  async #stall(program: Program): Promise<void> {
    // The storm decides when members pause.
    if (!("address" in program)) return;
    const { process } = program;
    const stream = `${SHARED_STREAM}-${++this.#lastNumber}`;
    const consuming = this.#consume(program, stream, "stalled", STALL_MS + 10 * START_MS, true);
    // The first wait checks for skipped entries anyway, so a later one must stall.
    await this.#add(program, stream);
    await sleep(process, START_MS);
    const added = this.#add(program, stream);
    this.#world().setTimer(0.01, () => process.pause());
    this.#world().setTimer(STALL_MS, () => process.resume());
    await added;
    await sleep(process, START_MS);
    await this.#add(program, stream);
    await consuming;
    await outcomeOf(program.cache.delete(stream));
  }

  /** Iterates for `forMs`, or until an error. Returns the ids that it got. */
  async #consume(
    program: Program,
    stream: string,
    consumer: string,
    forMs: number,
    acknowledges: boolean,
  ): Promise<readonly string[]> {
    const seen: string[] = [];
    const report = (what: string): void => {
      if (!this.#violations.has(stream))
        this.#violations.set(stream, `${consumer} of ${stream} on ${program.name} ${what}`);
    };
    const iterate = async (): Promise<void> => {
      const signal = abortAfter(program, forMs);
      for await (const { id, fields, acknowledge } of program.cache
        .stream<Job>(stream)
        .group(GROUP, consumer, { signal })) {
        seen.push(id);
        if (typeof fields.number !== "number") report(`got the deleted entry ${id}`);
        const pending = await program.source.cache.collections.ask([
          "xpending",
          stream,
          GROUP,
          "-",
          id,
          "1000",
          consumer,
        ]);
        const skipped = listOf(pending)
          .map((each) => textOf(listOf(each)[0]))
          .find((each) => !seen.includes(each));
        if (skipped !== undefined) report(`got ${id}, but not ${skipped}, which is pending for it`);
        if (acknowledges) await acknowledge();
      }
    };
    await outcomeOf(iterate());
    return seen;
  }
}
