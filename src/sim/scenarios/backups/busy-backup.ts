/**
 * In this scenario, a cache constantly overwrites its keys while the bucket is slow or unreachable. A replacement cluster then
 * starts before the old one has stopped.
 */
import { Buffer } from "node:buffer";
import { isRestoring } from "../../../fleet/cluster/settings/restore-state.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { findArchivedState } from "../../../streams/backup/archive/archive-reader.ts";
import { RestorableTimes } from "../../checkers/restorable-times.ts";
import type { BootOptions } from "../../fleet-options.ts";
import type { FleetLife } from "../../machine.ts";
import { memberProgram } from "../../program.ts";
import { VirtualBucket } from "../../virtual-bucket.ts";
import type { Scenario } from "../scenario.ts";
import { ScenarioOver, type ScenarioWorld } from "../scenario-world.ts";

const KEYS = ["page:0", "page:1", "page:2", "page:3"];
/** These keys never change. They make a full backup larger than one segment of a slow bucket. */
const CONSTANT_KEYS = 16;
const USER = "former";
const VALUE_BYTES = 8_192;
const WRITE_EVERY_MS = 200;
const CHANGED_BYTES_PER_MS = (KEYS.length * VALUE_BYTES) / WRITE_EVERY_MS;
const LIMIT_MS = 60_000;
/**
 * The highest backup age that is allowed while the bucket can take only a quarter of the changes, and needs 4 s for one copy of
 * the data.
 */
const AGE_MS_MAX = 32_000;
/** A restore of the latest state may replay at most this many milliseconds of writes. */
const REPLAYED_MS_MAX = 9_000;

export const busyBackup: Scenario = {
  name: "busy-backup",
  meaning:
    "keys are overwritten faster than the bucket takes them, and fleets overlap: backups stay recent and small, and listed times restore",
  storage: "memory",
  shards: [1, 2, 4],
  oneCluster: false,
  async run(world) {
    const bucket = new VirtualBucket(world.fleet.clock, world.random.fork());
    const options = { backupTo: "bucket", restoreFrom: "bucket", changeBacklogBytes: 512 * 1024 };
    world.fleet.bucket = bucket;
    await world.found(3, () => options);
    world.workload.start();
    await world.pass(1_000);
    world.workload.stop();
    await world.until("the clients finish", LIMIT_MS, () => (world.workload.idle ? null : "some still wait"));
    const run = new BusyRun(world, bucket);
    await run.fill();
    await run.catchUp();
    for (const phase of world.random.shuffle([
      () => run.keepUp(),
      () => run.overload(),
      () => run.outage(),
    ])) {
      await run.checked(phase);
    }
    await run.replace(options);
  },
};

class BusyRun {
  readonly #world: ScenarioWorld;
  readonly #bucket: VirtualBucket;
  readonly #lives: readonly FleetLife[];
  readonly #checker: RestorableTimes;
  readonly #wallOffsetMs: number;
  /** Random text for the values, so that compression does not shrink the backup. */
  readonly #noise: string;
  #writes = 0;

  constructor(world: ScenarioWorld, bucket: VirtualBucket) {
    this.#world = world;
    this.#bucket = bucket;
    this.#lives = [...world.fleet.lives];
    const { node, process } = this.#writer;
    this.#checker = new RestorableTimes(bucket, node.changes.hashModulo);
    this.#wallOffsetMs = process.wallMs() - world.nowMs;
    const random = world.random.fork();
    this.#noise = Buffer.from(Array.from({ length: 16 * VALUE_BYTES }, () => random.nextBelow(256))).toString(
      "base64",
    );
    for (const key of KEYS) this.#write(key);
  }

  async fill(): Promise<void> {
    const { cache } = memberProgram(this.#writer);
    const filled = Promise.all(
      Array.from({ length: CONSTANT_KEYS }, (_, at) => cache.put(`constant:${at}`, this.#nextNoise())),
    );
    await this.#world.settled(filled, "the cache is filled", LIMIT_MS);
    await filled;
  }

  async catchUp(): Promise<void> {
    this.#bucket.uploadBytesPerMs = Number.POSITIVE_INFINITY;
    this.#bucket.failureRate = 0;
    await this.#world.until("the backup catches up", LIMIT_MS, () =>
      this.#writer.node.automaticBackups.ageMs < 1_000 ? null : "it is old",
    );
  }

  /** Runs `phase`, and then checks restores to times within it. */
  async checked(phase: () => Promise<void>): Promise<void> {
    const sinceMs = this.#wallMs;
    await phase();
    await this.catchUp();
    await this.#checkTimes(sinceMs);
  }

  /** In this phase, the bucket is just fast enough, so frequent full backups leave no hole. */
  async keepUp(): Promise<void> {
    const world = this.#world;
    const sinceMs = this.#wallMs;
    this.#bucket.uploadBytesPerMs = 3 * CHANGED_BYTES_PER_MS;
    await world.pass(13_000);
    const state = await findArchivedState(this.#bucket.snapshot());
    let commits = 0;
    for await (const item of state?.history() ?? [])
      if (item.type === "batch") commits += item.batch.events.filter(({ type }) => type === "commit").length;
    const replayedMs = (commits / KEYS.length) * WRITE_EVERY_MS;
    world.measure("ms of writes that a restore replays", replayedMs);
    world.demand(
      replayedMs < REPLAYED_MS_MAX,
      "a full backup replaces changes that outgrow the data",
      () => `${commits} writes`,
    );
    await this.#checkTimes(this.#wallMs);
    // The previous chain may not have reached the latest full backup yet.
    const hole = this.#checker.holes.find(
      ([fromMs, toMs]) => fromMs > sinceMs && toMs < this.#wallMs - 3_000,
    );
    world.demand(hole === undefined, "full backups overlap while the bucket keeps up", () => `${hole}`);
  }

  async overload(): Promise<void> {
    const world = this.#world;
    this.#bucket.uploadBytesPerMs = CHANGED_BYTES_PER_MS / 4;
    for (const untilMs = world.nowMs + 40_000; world.nowMs < untilMs; await world.pass(250)) {
      const { ageMs } = this.#writer.node.automaticBackups;
      world.measure("ms of age with a slow bucket", ageMs);
      world.demand(
        ageMs < AGE_MS_MAX,
        "the backup stays recent while the data can be uploaded",
        () => `${ageMs} ms old`,
      );
    }
  }

  /**
   * Makes the bucket fail until more has been written than the backlog holds. The node that writes the backup may change
   * meanwhile.
   */
  async outage(): Promise<void> {
    const world = this.#world;
    this.#bucket.failureRate = 1;
    await world.pass(4_000);
    if (world.pick([true, false])) world.fleet.pause(this.#writer, 3_000);
    await world.pass(4_000);
  }

  /** The fleet stops or dies while its replacement downloads the backup. */
  async replace(options: BootOptions): Promise<void> {
    const world = this.#world;
    const { fleet } = world;
    const sinceMs = this.#wallMs;
    const isGraceful = world.pick([true, false]);
    await this.#setUser("on nopass");
    await world.pass(1_500);
    this.#bucket.downloadDelayMs = 5_000;
    const { node } = fleet.boot(fleet.addMachine(), [], options);
    await world.until("the replacement restores", LIMIT_MS, () =>
      isRestoring(node.control.map) ? null : "no",
    );
    await world.pass(1_500);
    await this.#setUser(null);
    const deletedAtMs = this.#wallMs;
    await world.pass(2_000);
    const storedAtMs = isGraceful
      ? Number.POSITIVE_INFINITY
      : this.#wallMs - this.#writer.node.automaticBackups.ageMs;
    this.#bucket.downloadDelayMs = 0;
    if (isGraceful)
      await world.settled(
        Promise.all(this.#lives.map((life) => world.leave(life))),
        "the fleet stops",
        LIMIT_MS,
      );
    else for (const life of this.#lives) world.lose(life);
    await world.until("the replacement serves", LIMIT_MS, () => node.notReadyReason());
    world.demand(
      node.control.map?.shared?.user.has(USER) === false || storedAtMs < deletedAtMs,
      "a user that was deleted during the restore stays deleted",
    );
    const { cache } = memberProgram(fleet.lives[0] as FleetLife);
    const reads = Promise.all(KEYS.map((key) => cache.consistentGet(key)));
    await world.settled(reads, "the replacement answers", LIMIT_MS);
    const numbers = (await reads).map((value) => Number.parseInt(value ?? "0", 10));
    for (const [at, found] of numbers.entries()) {
      const least = this.#checker.acknowledgedBefore(KEYS[at] as string, storedAtMs);
      world.demand(
        found >= least,
        "a replacement has the last backup of its predecessor",
        () => `write ${found} of ${least}`,
      );
    }
    this.#checker.restored(new Map(KEYS.map((key, at) => [key, numbers[at] ?? 0])), this.#wallMs);
    await world.until("the replacement takes the location over", LIMIT_MS, () => {
      const status = node.automaticBackups.lastStatus;
      return status?.problem ?? (status?.ageMs == null ? "no backup yet" : null);
    });
    await this.#checkTimes(sinceMs);
  }

  get #wallMs(): number {
    return this.#world.nowMs + this.#wallOffsetMs;
  }

  /** The node that writes the backup, which is the leader of the system group. During an election, it is any running node. */
  get #writer(): FleetLife {
    const running = this.#lives.filter(({ process }) => process.running);
    return (running.find(({ node }) => node.groups.get(SYSTEM_GROUP)?.isLeader) ?? running[0]) as FleetLife;
  }

  async #setUser(value: string | null): Promise<void> {
    const changed = this.#writer.node.control.settings.change(
      () => [{ kind: "user", name: USER, value }],
      LIMIT_MS,
    );
    await this.#world.settled(changed, "a user is changed", LIMIT_MS);
    await changed;
  }

  async #checkTimes(sinceMs: number): Promise<void> {
    const { judge } = this.#world;
    const violation = await this.#checker.violation(sinceMs, this.#wallMs);
    if (violation === null) return;
    judge.fail(
      this.#checker.name,
      "a restore has the values of its time, or is refused",
      violation,
      judge.everybody(),
    );
    throw new ScenarioOver(violation);
  }

  #nextNoise(): string {
    const offset = (this.#writes++ * VALUE_BYTES) % (this.#noise.length - VALUE_BYTES);
    return this.#noise.slice(offset, offset + VALUE_BYTES);
  }

  #write(key: string): void {
    const world = this.#world;
    const running = this.#lives.filter(({ process }) => process.running);
    if (running.length === 0) return;
    const startedAtMs = world.nowMs;
    const number = this.#checker.started(key, this.#wallMs);
    memberProgram(world.pick(running))
      .cache.put(key, `${number} ${this.#nextNoise()}`)
      .then(
        () => this.#checker.acknowledged(key, number, this.#wallMs),
        (error: unknown) => {
          if (!(error instanceof CremaError)) throw error;
        },
      )
      .then(() =>
        world.later(Math.max(1, startedAtMs + WRITE_EVERY_MS - world.nowMs), () => this.#write(key)),
      );
  }
}
