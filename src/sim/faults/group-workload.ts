/**
 * Workers that run, retry, abandon and give up the jobs of a shared stream. Every job that was delivered must be acknowledged, dead or pending,
 * and its guarded effect must happen once. No worker may get a deleted entry, and a blocking XREADGROUP must not skip one when its client stalls.
 */

import type { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { listOf, pairsOf } from "../../library/api/collections/collection.ts";
import { idOf } from "../../library/api/collections/stream-entry.ts";
import type { GroupEntry, GroupOptions } from "../../library/api/collections/stream-group.ts";
import type { Program } from "../program.ts";
import { abortAfter, type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramStep } from "./program-faults.ts";

const GROUP = "workers";
const JOBS = "outbox";
const DEAD = "outbox-dead";
/** A hash that counts the effects of each job. */
const EFFECTS = "outbox-effects";
const TAKE_OVER_MS = 400;
/** A shard drops the blocking calls of a silent process after 5 s. */
const STALL_MS = 7_000;
/** The time allowed for a consumer to begin waiting. */
const START_MS = 300;

interface Job {
  /** Unique, and text so that the audit can read it undecoded. */
  readonly name: string;
  /** The number of deliveries that fail. */
  readonly failures: number;
}

export class GroupWorkload implements CheckedWorkload {
  readonly options = {
    kind: "groups",
    does: "consume streams",
    tasksMax: 4,
    stepsMax: 12,
    thinkMs: 30,
  } as const;
  readonly promise = "every job ends acknowledged, dead or pending, and its guarded effect happens once";
  readonly #world: () => Pick<Clock, "setTimer">;
  readonly #evicted = new Set<string>();
  /** The first violation on each stream. */
  readonly #violations = new Map<string, string>();
  /** The ids of the jobs that a worker has got, by name. */
  readonly #delivered = new Map<string, string>();
  #lastNumber = 0;

  /** `world`: a clock that runs while a program is paused. */
  constructor(world: () => Pick<Clock, "setTimer">) {
    this.#world = world;
  }

  evicted(key: string): void {
    this.#evicted.add(key === DEAD || key === EFFECTS ? JOBS : key);
  }

  draw(random: Random): ProgramStep {
    const choice = random.nextBelow(20);
    const failures = random.nextBelow(2) * random.nextBelow(5);
    if (choice < 10) return async (program) => void (await this.#add(program, JOBS, failures));
    if (choice === 10) return (program) => this.#stall(program);
    if (choice === 11) return async (program) => void (await outcomeOf(this.#deleteDelayed(program)));
    const forMs = drawDurationMs(random, 300, 3_000);
    const consumer = `consumer-${random.nextBelow(4)}`;
    const terms = { takeOverMs: TAKE_OVER_MS, prefetch: 1 + random.nextBelow(3), onError() {} };
    const limits = { deliveriesMax: 3, deadLetters: random.nextBelow(3) === 0 ? undefined : DEAD };
    return async (program) => {
      const options = { ...terms, ...limits, signal: abortAfter(program, forMs) };
      await outcomeOf(
        choice < 15 ? this.#lag(program, consumer, options) : this.#run(program, consumer, options),
      );
      await outcomeOf(this.#audit(program));
    };
  }

  async check(): Promise<string | null> {
    for (const [stream, violation] of this.#violations) if (!this.#evicted.has(stream)) return violation;
    return null;
  }

  #report(stream: string, { name }: Program, what: string): void {
    if (!this.#violations.has(stream)) this.#violations.set(stream, `${name} found in ${stream}: ${what}`);
  }

  #add({ cache }: Program, stream: string, failures = 0): Promise<string | CremaError> {
    return outcomeOf(cache.stream<Job>(stream).add({ name: `job-${++this.#lastNumber}`, failures }));
  }

  #commit({ cache }: Program, job: GroupEntry<Job>): Promise<unknown> {
    const effect = cache.hash<number>(EFFECTS, { codec: "json" }).operations.increment(job.fields.name);
    return cache.transaction([job.ifHeld, job.operations.acknowledge(), effect]);
  }

  #run(program: Program, consumer: string, options: GroupOptions): Promise<void> {
    const handle = async (job: GroupEntry<Job>): Promise<unknown> => {
      this.#delivered.set(job.fields.name, job.id);
      return job.deliveries > job.fields.failures ? this.#commit(program, job) : job.retry({ delayMs: 50 });
    };
    return program.cache.stream<Job>(JOBS).group(GROUP, consumer, options).run(handle, { concurrency: 3 });
  }

  /** Lets go of each job, and commits it after others may have taken it over. */
  async #lag(program: Program, consumer: string, options: GroupOptions): Promise<void> {
    const commits: Promise<unknown>[] = [];
    try {
      for await (const job of program.cache.stream<Job>(JOBS).group(GROUP, consumer, options)) {
        this.#delivered.set(job.fields.name, job.id);
        commits.push(
          sleep(program.process, 2 * TAKE_OVER_MS).then(() => outcomeOf(this.#commit(program, job))),
        );
      }
    } finally {
      await Promise.all(commits);
    }
  }

  /** Reads the effects, the dead letters and the pending jobs at one moment. */
  async #audit(program: Program): Promise<void> {
    const delivered = [...this.#delivered];
    const [effects = [], dead, pending] = await program.source.cache.collections.writeAll([
      ["hgetall", EFFECTS],
      ["xrange", DEAD, "-", "+"],
      ["xpending", JOBS, GROUP, "-", "+", "10000"],
    ]);
    const counts = new Map(pairsOf(effects));
    const deadNames = listOf(dead).map((entry) => listOf(listOf(entry)[1])[1]);
    const pendingIds = new Set(listOf(pending).map(idOf));
    for (const [name, id] of delivered) {
      const [done, buried] = [
        Number(counts.get(name) ?? 0),
        deadNames.filter((each) => each === name).length,
      ];
      if (done + buried + Number(pendingIds.has(id)) !== 1)
        this.#report(
          JOBS,
          program,
          `${name} has ${done} effects and ${buried} dead letters, and is ${pendingIds.has(id) ? "" : "not "}pending`,
        );
    }
  }

  /** Deletes an entry that waits for its retry. */
  async #deleteDelayed(program: Program): Promise<void> {
    const stream = `${JOBS}-${++this.#lastNumber}`;
    await this.#add(program, stream);
    const options = { signal: abortAfter(program, 4 * START_MS), onError() {} };
    for await (const { id, fields, retry } of program.cache
      .stream<Job>(stream)
      .group(GROUP, "only", options)) {
      if (typeof fields.name !== "string")
        this.#report(stream, program, `the deleted entry ${id} was delivered`);
      await retry({ delayMs: START_MS });
      await program.source.cache.collections.ask(["xdel", stream, id]);
    }
    await program.cache.delete(stream);
  }

  /** An entry arrives for a blocked XREADGROUP while its process is paused, and another one afterwards. */
  async #stall(program: Program): Promise<void> {
    // The storm decides when members pause.
    if (!("address" in program)) return;
    const { process } = program;
    const stream = `${JOBS}-${++this.#lastNumber}`;
    const reading = outcomeOf(this.#readBlocking(program, stream));
    await sleep(process, START_MS);
    const added = this.#add(program, stream);
    this.#world().setTimer(0.01, () => process.pause());
    this.#world().setTimer(STALL_MS, () => process.resume());
    await added;
    await sleep(process, START_MS);
    await this.#add(program, stream);
    await reading;
    await outcomeOf(program.cache.delete(stream));
  }

  async #readBlocking(program: Program, stream: string): Promise<void> {
    const { collections } = program.source.cache;
    const signal = abortAfter(program, STALL_MS + 10 * START_MS);
    await collections.ask(["xgroup", "CREATE", stream, GROUP, "0", "MKSTREAM"]);
    const read = [
      "xreadgroup",
      "GROUP",
      GROUP,
      "stalled",
      "COUNT",
      "1",
      "BLOCK",
      "0",
      "STREAMS",
      stream,
      ">",
    ];
    const got = idOf(listOf(listOf(await collections.ask(read, { signal }))[1])[0]);
    const [first] = listOf(await collections.ask(["xpending", stream, GROUP, "-", "+", "1"]));
    if (first !== undefined && idOf(first) !== got)
      this.#report(stream, program, `XREADGROUP gave ${got}, but not ${idOf(first)}`);
  }
}
