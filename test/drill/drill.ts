/** The drill of one preset. It fills a cluster, measures the rate that it sustains, and runs the steps under half of that rate. */
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../../src/foundation/base/random.ts";
import { Contents } from "./contents.ts";
import { Fleet, type FleetOptions, MIB } from "./fleet.ts";
import { Load, Tally } from "./load.ts";
import { STEPS, type Step } from "./steps.ts";

const STEP_MINUTES_MAX = 10;
const MEASURE_MS = 12_000;
const BYTES_PER_SECOND_MIN = 5 * MIB;
const STORE_FULLNESS = 0.9;
/** A cache may evict to regain its copies, but must keep this share of the bytes with which it was filled. */
const CACHE_KEPT_MIN = 0.7;

export interface DrillOptions extends Omit<FleetOptions, "name" | "random" | "load" | "signal" | "fail"> {
  readonly seed: number;
  readonly steps: readonly string[];
}

export class Drill {
  readonly #options: DrillOptions;
  readonly #ended = new AbortController();
  readonly #random: Random;
  readonly #contents: Contents;
  readonly #load: Load;
  readonly #fleet: Fleet;
  #stepName = "";
  #hasFailed = false;

  constructor(options: DrillOptions) {
    const isCache = options.preset === "cache";
    const random = new Random(options.seed, isCache ? 0 : 1);
    const fail = (reason: string): void => this.fail(reason);
    this.#options = options;
    this.#random = random;
    this.#contents = new Contents(random.fork(), isCache);
    this.#load = new Load(this.#contents, random.fork(), fail);
    this.#fleet = new Fleet({
      ...options,
      name: options.preset,
      random: random.fork(),
      load: this.#load,
      signal: this.#ended.signal,
      fail,
    });
  }

  /** Ends the drill. Only the first reason is reported. */
  fail(reason: string): void {
    this.#ended.abort(reason);
  }

  /** Resolves with whether the drill passed, after all its processes have exited. */
  async run(): Promise<boolean> {
    const { signal } = this.#ended;
    try {
      await Promise.race([
        once(signal, "abort"),
        this.#runSteps().catch((error) => this.fail(String(error))),
      ]);
      if (signal.aborted) {
        const { seconds } = this.#load.tally;
        await this.#report(
          `${signal.reason}\n  after ${seconds.toFixed(0)} s, with a peak of ${this.#fleet.takePeak()}`,
        );
      }
      return !this.#hasFailed;
    } finally {
      this.#load.close();
      await this.#fleet.close();
    }
  }

  async #runSteps(): Promise<void> {
    const { preset, seed, steps } = this.#options;
    const order = this.#random.shuffle(Object.entries(STEPS)).filter(([name]) => steps.includes(name));
    console.log(`== ${preset}, seed ${seed}: ${order.map(([name]) => name).join(", ")}`);
    printRow(
      "step",
      ["began", "seconds", "snap. MiB", "MiB/s", "p99 ms", "failed", "shards", "full"],
      "peak memory",
    );
    // These two steps overload the cluster, which may then refuse writes.
    await this.#step({ name: "fill", isPlanned: false, run: () => this.#fill() });
    const filledBytes = this.#heldBytes();
    const sustained = await this.#step({ name: "full speed", isPlanned: false, run: () => this.#saturate() });
    if (sustained < BYTES_PER_SECOND_MIN)
      await this.#report(`the cluster cannot sustain ${BYTES_PER_SECOND_MIN / MIB} MiB/s`);
    const rate = Math.max(BYTES_PER_SECOND_MIN, sustained / 2);
    console.log(
      `The load writes ${(rate / MIB).toFixed(1)} MiB/s over ${Math.round(filledBytes / MIB)} MiB of values.`,
    );
    this.#load.run(rate);
    for (const step of order.flatMap(([, sequence]) => sequence)) {
      await this.#step(step, () => this.#load.verifyVersions(rate));
      this.#checkHeld(filledBytes);
    }
    await this.#step({ name: "read copies", isPlanned: true, run: () => this.#verifyCopies() });
    this.#checkHeld(filledBytes);
    await this.#step({ name: "check idle", isPlanned: true, run: () => this.#checkReplicas() });
    this.#load.run(rate);
    await this.#step({ name: "check busy", isPlanned: true, run: () => this.#checkReplicas() });
  }

  /** Runs a step until the cluster has three copies, and prints its row. Returns the bytes written per second of `run`. */
  async #step({ name, isPlanned, run }: Step, verify?: () => Promise<void>): Promise<number> {
    const [fleet, load, tally] = [this.#fleet, this.#load, new Tally()];
    const began = new Date().toISOString().slice(11, 19);
    this.#stepName = name;
    load.tally = tally;
    const overdue = (): void =>
      this.fail(`the step did not end with three copies in ${STEP_MINUTES_MAX} minutes`);
    const deadline = setTimeout(overdue, STEP_MINUTES_MAX * 60_000);
    await run(fleet, this.#random);
    const rate = tally.writtenBytes / tally.seconds;
    await fleet.settle();
    let figures = tally.figures;
    fleet.waitingFor = "the check of all keys";
    await verify?.();
    // A replica that only seemed current, or a move that began late, still belongs to this step.
    if (await fleet.settle()) figures = tally.figures;
    const { seconds, writtenBytes, p99Ms } = figures;
    await load.replies();
    const snapshotBytes = await fleet.takeSnapshotBytes();
    const { shardCount } = await fleet.status();
    const { bytes, bytesMax } = await this.#fullest();
    clearTimeout(deadline);
    this.#ended.signal.throwIfAborted();
    const measures = [seconds, snapshotBytes / MIB, writtenBytes / seconds / MIB, p99Ms].map((each) =>
      each.toFixed(1),
    );
    const full = `${Math.round((100 * bytes) / bytesMax)}%`;
    printRow(name, [began, ...measures, tally.failedWrites, shardCount, full], fleet.takePeak());
    if (isPlanned && tally.failedWrites > 0) await this.#report("a planned change failed writes");
    else if (tally.failedWrites > 0) console.log(`  first failed write: ${tally.firstFailure}`);
    return rate;
  }

  async #fill(): Promise<void> {
    const [fleet, load] = [this.#fleet, this.#load];
    await fleet.add(1);
    await fleet.add(2);
    this.#random.shuffle(fleet.machines);
    await fleet.settle();
    const { bytesMax } = await this.#fullest();
    const most = async (metric: string): Promise<number> =>
      Math.max(...(await Promise.all(fleet.machines.map((machine) => machine.metric(metric)))));
    if (this.#options.preset === "store") {
      const target = STORE_FULLNESS * bytesMax;
      // Keys cost more than their values, so the target is approached in rounds.
      for (let bytes = 0; bytes < 0.998 * target; bytes = await most("crema_cache_accounted_bytes"))
        await load.fill(0.8 * (target - bytes));
      return;
    }
    await load.fill(0.9 * bytesMax);
    while ((await most("crema_cache_evictions_total")) === 0) await load.fill(0.02 * bytesMax);
    // The traffic has more keys than even five machines hold, so the cache keeps evicting.
    for (let more = 1.5 * this.#contents.keys.length; more > 0; more--) this.#contents.add();
  }

  async #saturate(): Promise<void> {
    this.#load.run(Number.POSITIVE_INFINITY);
    await delay(MEASURE_MS, undefined, { signal: this.#ended.signal });
    this.#load.stop();
    await this.#load.replies();
  }

  async #verifyCopies(): Promise<void> {
    this.#load.stop();
    await this.#load.replies();
    for (const { name, respPort } of this.#fleet.machines) {
      this.#fleet.waitingFor = `the copy of ${name}`;
      await this.#load.verifyCopy(respPort);
    }
  }

  /** Runs `crema check-replicas`, and prints its duration, each node's processor time, and the time that it spent on digests. */
  async #checkReplicas(): Promise<void> {
    const { machines } = this.#fleet;
    const measure = async (metric: string): Promise<() => Promise<string>> => {
      const read = () => Promise.all(machines.map((machine) => machine.metric(metric)));
      const before = await read();
      return async () =>
        (await read()).map((seconds, at) => (seconds - (before[at] ?? 0)).toFixed(1)).join(", ");
    };
    this.#fleet.waitingFor = "crema check-replicas";
    const processor = await measure("crema_process_cpu_seconds_total");
    const digests = await measure("crema_replica_digest_seconds_total");
    const beganAtMs = performance.now();
    await machines[0]?.crema(["check-replicas"], this.#ended.signal);
    const seconds = ((performance.now() - beganAtMs) / 1_000).toFixed(1);
    console.log(
      `The check took ${seconds} s. Processor time of the nodes: ${await processor()} s. Time in digests: ${await digests()} s.`,
    );
  }

  /** Returns the usage of the machine with the least free memory. */
  async #fullest(): Promise<{ bytes: number; bytesMax: number }> {
    const { capacity } = await this.#fleet.status();
    const [fullest] = (capacity?.machines ?? [])
      .flatMap(({ bytes, bytesMax }) => (bytesMax === null ? [] : [{ bytes, bytesMax }]))
      .sort((left, right) => left.bytesMax - left.bytes - (right.bytesMax - right.bytes));
    if (fullest === undefined) throw new Error("the status has no memory limits");
    return fullest;
  }

  #heldBytes(): number {
    return this.#contents.keys.reduce((sum, key) => sum + (key.acknowledged > 0 ? key.bytes : 0), 0);
  }

  #checkHeld(filledBytes: number): void {
    const share = this.#heldBytes() / filledBytes;
    if (share < CACHE_KEPT_MIN)
      throw new Error(`the cache has shrunk to ${Math.round(100 * share)}% of its data`);
  }

  /** Prints a failure. The remaining steps still run, unless {@link fail} was called. */
  async #report(reason: string): Promise<void> {
    this.#hasFailed = true;
    const { failedWrites, firstFailure } = this.#load.tally;
    console.log(`FAILED in ${this.#stepName}: ${reason}`);
    if (this.#fleet.waitingFor !== null) console.log(`  waiting for: ${this.#fleet.waitingFor}`);
    if (failedWrites > 0) console.log(`  first of ${failedWrites} failed writes: ${firstFailure}`);
    const problems = await this.#fleet.problems();
    for (const line of problems.length > 0 ? problems : ["no problems"]) console.log(`  status: ${line}`);
  }
}

export function printRow(name: string, figures: readonly (string | number)[], peak: string): void {
  console.log(`${name.padEnd(11)}${figures.map((figure) => `${figure}`.padStart(10)).join("")}  ${peak}`);
}
