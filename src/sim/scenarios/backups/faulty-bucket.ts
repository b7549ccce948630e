/** Automatic backups under outages, lost objects, a rival cluster, clock steps and paused writers, up to the final backup of the fleet. */
import { CremaError } from "../../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { BackupAge } from "../../checkers/backup-age.ts";
import type { BootOptions } from "../../fleet-options.ts";
import type { FleetLife } from "../../machine.ts";
import { memberProgram } from "../../program.ts";
import { VirtualBucket } from "../../virtual-bucket.ts";
import type { Scenario } from "../scenario.ts";
import { ScenarioOver, type ScenarioWorld } from "../scenario-world.ts";

const LIMIT_MS = 60_000;
const RETENTION_MS = 20_000;
/** The writer's check finds a lost object, and the other nodes hear of it, within this time. */
const NOTICED_WITHIN_MS = 9_000;
const CLOCK_STEP_MS = 2 * 24 * 3_600_000;
/** The clocks of the nodes differ by less than this. */
const SKEW_MS = 500;

export const faultyBucket: Scenario = {
  name: "faulty-bucket",
  meaning:
    "the bucket fails, loses objects and gets a rival, and clocks step: a restore has what the reported age promises",
  storage: "memory",
  shards: [2],
  oneCluster: false,
  async run(world) {
    const { fleet } = world;
    const bucket = new VirtualBucket(fleet.clock, world.random.fork());
    const options = {
      backupTo: "bucket",
      restoreFrom: "bucket",
      backupIntervalMs: world.pick([1_000, 5_000]),
      backupFullIntervalMs: world.pick([4_000, 600_000, 600_000, 600_000]),
      backupRetentionMs: RETENTION_MS,
    };
    bucket.hasConditions = world.pick([true, false]);
    fleet.bucket = bucket;
    await world.found(3, () => options);
    const run = new BucketRun(world, bucket);
    await run.recover();
    const faults = [
      () => run.outage(),
      () => run.loseObject(),
      () => run.rival(options),
      () => run.pauseWriter(),
    ];
    for (const fault of [...world.random.shuffle(faults), () => run.stepClock()]) {
      await fault();
      await run.recover();
    }
    await run.stopFleet();

    world.watchAnew();
    const machines = [1, 2, 3].map(() => fleet.addMachine());
    const seeds = machines.map(({ address }) => address);
    for (const machine of machines) fleet.boot(machine, seeds, options);
    await world.whole("the fleet returns", LIMIT_MS);
    await world.until("the new cluster takes the location over", LIMIT_MS, () => problemOf(fleet.lives));
    world.workload.start();
    await world.pass(1_000);
  },
};

/** Injects the bucket faults. Clients keep writing new keys, and the checker runs at every change of the bucket. */
class BucketRun {
  readonly #world: ScenarioWorld;
  readonly #bucket: VirtualBucket;
  readonly #lives: readonly FleetLife[];
  readonly #checker: BackupAge;
  #written = 0;

  constructor(world: ScenarioWorld, bucket: VirtualBucket) {
    this.#world = world;
    this.#bucket = bucket;
    this.#lives = [...world.fleet.lives];
    this.#checker = new BackupAge(bucket, this.#writer.node.changes.hashModulo);
    this.#write();
  }

  async recover(): Promise<void> {
    const world = this.#world;
    const sinceMs = world.nowMs;
    const problem = (): string | null =>
      problemOf([this.#writer]) ??
      (this.#writer.node.automaticBackups.ageMs < world.nowMs - sinceMs ? null : "no progress");
    while (problem() !== null) {
      world.demand(world.nowMs - sinceMs < LIMIT_MS, "backups recover by themselves", () => `${problem()}`);
      await this.#watch(250);
    }
    world.measure("ms until backups recover", world.nowMs - sinceMs);
  }

  async outage(): Promise<void> {
    this.#bucket.failureRate = 1;
    await this.#watch(3_000);
    this.#world.demand(problemOf([this.#writer]) !== null, "an outage of the bucket is reported");
    this.#bucket.failureRate = 0.1;
    await this.#watch(this.#world.drawMs(5_000));
    this.#bucket.failureRate = 0;
  }

  async loseObject(): Promise<void> {
    const world = this.#world;
    const { objects } = this.#bucket;
    for (const folder of world.pick([["chains"], ["chains"], ["chains", "claims"], ["heads"]])) {
      const names = [...objects.keys()].filter((name) => name.startsWith(folder)).sort();
      const name = world.pick(names.slice(-2));
      world.say(`${name} is lost`);
      if (world.pick([true, false])) objects.delete(name);
      else objects.set(name, (objects.get(name) as Uint8Array).subarray(0, 10));
    }
    await world.pass(NOTICED_WITHIN_MS);
  }

  /** Runs a second cluster with the fleet's options, as in a restore drill, for longer than a lease. */
  async rival(options: BootOptions): Promise<void> {
    const { fleet } = this.#world;
    const rival = fleet.boot(fleet.addMachine(), [], options);
    await this.#watch(13_000);
    this.#world.demand(rival.node.automaticBackups.lastStatus?.problem != null, "a rival is refused");
    this.#world.lose(rival);
  }

  async pauseWriter(): Promise<void> {
    const pauseMs = 2_000 + this.#world.drawMs(2_000);
    this.#world.fleet.pause(this.#writer, pauseMs);
    await this.#watch(pauseMs + 1_000);
  }

  /** Steps the writer's clock, and checks that every moment of the seconds before the step can still be restored. */
  async stepClock(): Promise<void> {
    const world = this.#world;
    const { process } = this.#writer;
    const stepMs = world.pick([CLOCK_STEP_MS, -CLOCK_STEP_MS]);
    const [startMs, startWallMs] = [world.nowMs, process.wallMs()];
    await this.#watch(6_000);
    process.wallSkewMs += stepMs;
    await this.#watch(6_000);
    process.wallSkewMs -= stepMs;
    for (let afterMs = 0; afterMs < 6_000; afterMs += 500)
      this.#report(
        await this.#checker.lacking(startMs + afterMs - SKEW_MS, startWallMs + afterMs),
        "every moment within retention can be restored",
      );
  }

  /** Stops the fleet during a bucket outage that ends in time for the final backup. */
  async stopFleet(): Promise<void> {
    const world = this.#world;
    this.#bucket.failureRate = 1;
    world.later(world.drawMs(8_000), () => {
      this.#bucket.failureRate = 0;
    });
    await this.#watch(500);
    const stopped = Promise.all(this.#lives.map((life) => world.leave(life)));
    await world.settled(stopped, "the fleet stops", LIMIT_MS);
    await stopped.catch((error: unknown) => world.fail("a graceful stop outlasts an outage", String(error)));
    this.#report(
      await this.#checker.lacking(Number.POSITIVE_INFINITY),
      "a graceful stop stores every acknowledged write",
    );
  }

  /** The system leader, or any node during an election. */
  get #writer(): FleetLife {
    return (
      this.#lives.find(({ node }) => node.groups.get(SYSTEM_GROUP)?.isLeader) ?? (this.#lives[0] as FleetLife)
    );
  }

  async #watch(durationMs: number): Promise<void> {
    const world = this.#world;
    const { objects } = this.#bucket;
    for (const untilMs = world.nowMs + durationMs; untilMs - world.nowMs >= 1;) {
      const { size } = objects;
      await world.fleet.clock.runUntil(() => objects.size !== size, Math.min(500, untilMs - world.nowMs));
      this.#report(
        await this.#checker.violation(this.#lives, world.nowMs),
        "a restore has everything that the reported age promises",
      );
    }
  }

  #report(violation: string | null, promise: string): void {
    const { judge } = this.#world;
    if (violation !== null) judge.fail(this.#checker.name, promise, violation, judge.everybody());
    if (judge.failure !== null) throw new ScenarioOver(judge.failure.message);
  }

  #write(): void {
    const world = this.#world;
    const running = this.#lives.filter(({ process }) => process.running);
    if (running.length === 0) return;
    const key = `order:${this.#written++}`;
    world.later(world.drawMs(300), () => this.#write());
    memberProgram(world.pick(running))
      .cache.transaction([
        { type: "increment", key, by: 1 },
        { type: "increment", key: `${key}:paid`, by: 1 },
      ])
      .then(
        () => {
          for (const each of [key, `${key}:paid`]) this.#checker.acknowledged(each, world.nowMs);
        },
        (error: unknown) => {
          if (!(error instanceof CremaError)) throw error;
        },
      );
  }
}

function problemOf(lives: readonly FleetLife[]): string | null {
  const problems = lives.flatMap(({ node }) => {
    const status = node.automaticBackups.lastStatus;
    return status?.problem ?? (status?.ageMs == null ? "no backup yet" : []);
  });
  return problems[0] ?? null;
}
