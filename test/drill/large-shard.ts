/**
 * The drills of a store with one large shard. Each trial runs under writes, and must neither block a node nor cause an election. The
 * machines are as small as the rule on memory allows. Most trials run on one or two of them, because further copies would only take time.
 */
import { once } from "node:events";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { Random } from "../../src/foundation/base/random.ts";
import { Contents } from "./contents.ts";
import { printRow } from "./drill.ts";
import { Fleet, type FleetOptions, MIB } from "./fleet.ts";
import { Load, Tally } from "./load.ts";
import type { Machine } from "./machine.ts";
import { PREFIX, SmallKeys } from "./small-keys.ts";

export const LARGE_DRILLS = ["large-shard", "large-backup"] as const;
/** The values that the load overwrites. */
export const LOAD_BYTES = 16 * MIB;
const LOAD_BYTES_PER_SECOND = 2 * MIB;
const FULLNESS = 0.85;
const TRIAL_MINUTES_MAX = 20;
/** The processor time that one turn of an event loop may take: half of the shortest election timeout. */
const TURN_MS_MAX = 500;
/** An election is not the cluster's fault if a node has waited so long for a processor. */
const STARVED_MS_MIN = 250;

export interface LargeOptions extends Pick<FleetOptions, "groups" | "logFolder" | "dataFolder"> {
  readonly name: (typeof LARGE_DRILLS)[number];
  readonly seed: number;
  readonly largeKeys: number;
  readonly largeMib: number;
}

export class LargeShardDrill {
  readonly #options: LargeOptions;
  readonly #ended = new AbortController();
  readonly #keys: SmallKeys;
  readonly #contents: Contents;
  readonly #load: Load;
  readonly #fleet: Fleet;
  #longest = { usedMs: 0, starvedMs: 0 };
  #trialName = "";
  #hasFailed = false;

  constructor(options: LargeOptions) {
    const { seed, largeKeys, largeMib } = options;
    const random = new Random(seed, 2);
    const fail = (reason: string): void => this.fail(reason);
    this.#options = options;
    this.#keys = new SmallKeys(largeKeys, largeMib * MIB - LOAD_BYTES, random.fork());
    this.#contents = new Contents(random.fork(), false);
    this.#load = new Load(this.#contents, random.fork(), fail);
    this.#fleet = new Fleet({
      ...options,
      preset: "store",
      machineMib: Math.ceil(512 + (2.5 * largeMib) / FULLNESS),
      random: random.fork(),
      load: this.#load,
      signal: this.#ended.signal,
      onTurn: (usedMs, starvedMs) => {
        this.#longest.usedMs = Math.max(this.#longest.usedMs, usedMs);
        this.#longest.starvedMs = Math.max(this.#longest.starvedMs, starvedMs);
      },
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
        this.#runTrials().catch((error) => this.fail(String(error))),
      ]);
      if (signal.aborted) {
        this.#report(`${signal.reason}\n  waiting for: ${this.#fleet.waitingFor}`);
        for (const line of await this.#fleet.problems()) console.log(`  status: ${line}`);
      }
      return !this.#hasFailed;
    } finally {
      this.#load.close();
      await this.#fleet.close();
    }
  }

  async #runTrials(): Promise<void> {
    const { name, seed, largeKeys, largeMib } = this.#options;
    console.log(`== ${name}, seed ${seed}: ${largeKeys} keys, ${largeMib} MiB`);
    const columns = ["seconds", "CPU s", "turn ms", "starved", "elections", "p99 ms", "failed"];
    printRow("trial", columns, "peak memory");
    await this.#fleet.add(1);
    await this.#trial("fill", async () => {
      await this.#keys.write(this.#fleet.oldest.respPort);
      await this.#load.fill(LOAD_BYTES);
    });
    this.#load.run(LOAD_BYTES_PER_SECOND);
    await (name === "large-shard" ? this.#replicateAndSplit() : this.#listAndRestore());
    await this.#keys.verify(this.#fleet.oldest.respPort, this.#contents.keys.length);
  }

  async #replicateAndSplit(): Promise<void> {
    const [fleet, { signal }] = [this.#fleet, this.#ended];
    await this.#trial("copy", () => fleet.add(1));
    await this.#trial("failover", () => Promise.all([fleet.add(1), this.#killLeaderDuringCopy()]), true);
    // A node that has restarted writes a checkpoint soon.
    await this.#trial("checkpoint", () => this.#untilCheckpointed(fleet.machines.slice(-1)));
    await this.#trial("check", () => fleet.oldest.crema(["check-replicas"], signal));
    if ((await fleet.status()).shardCount !== 1) throw new Error("three machines have split their shard");
    await this.#trial("split", () => fleet.oldest.crema(["reshard", "--shards", "2"], signal));
    await this.#load.verifyVersions(LOAD_BYTES_PER_SECOND);
  }

  async #listAndRestore(): Promise<void> {
    const [fleet, { signal }] = [this.#fleet, this.#ended];
    await this.#trial("listing", async () => {
      const page = JSON.parse(await fleet.oldest.get(`/keys?match=${PREFIX}*`, signal));
      if (page.keys.length === 0) throw new Error(`the first page has no keys: ${JSON.stringify(page)}`);
    });
    const file = join(this.#options.dataFolder, "large.crema");
    await this.#trial("backup", () => fleet.oldest.crema(["backup", "--out", file], signal));
    this.#load.stop();
    await fleet.kill(fleet.oldest);
    await fleet.add(1);
    await this.#trial("restore", () => fleet.oldest.crema(["restore", "--in", file], signal));
    await rm(file);
  }

  /** Restarts the leader from its disk once the third machine has a tenth of the shard. */
  async #killLeaderDuringCopy(): Promise<void> {
    const fleet = this.#fleet;
    const receiver = await fleet.until(async () => {
      const machine = fleet.machines[2];
      const receivedMib = ((await machine?.metric("crema_snapshot_bytes_received_total")) ?? 0) / MIB;
      if (receivedMib < this.#options.largeMib / 10) throw new Error(`the copy has ${receivedMib} MiB`);
      return machine;
    });
    const { members, shards, nodeId } = await fleet.status(receiver);
    if (shards[0]?.voters.includes(nodeId) === true)
      throw new Error("the copy has ended before the failover");
    const leader = members.find((member) => member.nodeId === shards[0]?.leader)?.name;
    await fleet.restart(fleet.machines.find(({ name }) => name === leader) as Machine);
  }

  /** Waits until each machine has written a checkpoint of the shard. */
  async #untilCheckpointed(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines)
      await this.#fleet.until(async () => {
        const writtenMib = (await machine.metric("crema_checkpoint_bytes_total")) / MIB;
        if (writtenMib < this.#options.largeMib / 4)
          throw new Error(`${machine.name} has written no checkpoint`);
      });
  }

  /** Runs a trial until the cluster has settled, and prints its row. Only a trial that `isFault` may fail writes and elect a leader. */
  async #trial(name: string, run: () => Promise<unknown>, isFault = false): Promise<void> {
    const [fleet, tally] = [this.#fleet, new Tally()];
    const overdue = (): void => this.fail(`the trial did not end in ${TRIAL_MINUTES_MAX} minutes`);
    using _deadline = setTimeout(overdue, TRIAL_MINUTES_MAX * 60_000);
    const processorSeconds = await this.#growthOf("crema_process_cpu_seconds_total");
    const transfers = await this.#growthOf("crema_leader_transfers_total");
    const termOf = async (): Promise<number> => (await fleet.status()).shards[0]?.term ?? 0;
    const term = await termOf();
    this.#trialName = name;
    this.#load.tally = tally;
    this.#longest = { usedMs: 0, starvedMs: 0 };
    await run();
    await fleet.settle();
    await this.#load.replies();
    const elections = Math.max(0, (await termOf()) - term - (await transfers()));
    const [{ seconds, p99Ms }, { usedMs, starvedMs }] = [tally.figures, this.#longest];
    const times = [seconds, await processorSeconds(), usedMs, starvedMs].map(Math.round);
    printRow(name, [...times, elections, p99Ms.toFixed(0), tally.failedWrites], fleet.takePeak());
    if (usedMs > TURN_MS_MAX) this.#report(`a turn of an event loop took ${usedMs} ms of processor time`);
    if (isFault) return;
    if (elections > 0 && starvedMs < STARVED_MS_MIN) this.#report("the shard has elected a leader");
    if (tally.failedWrites > 0) this.#report(`writes have failed, first: ${tally.firstFailure}`);
  }

  /** Returns a function that tells how much a counter has grown since now, on the machines that run then. */
  async #growthOf(metric: string): Promise<() => Promise<number>> {
    const read = () =>
      Promise.all(
        this.#fleet.machines.map(async (machine) => [machine, await machine.metric(metric)] as const),
      );
    const before = new Map(await read());
    return async () =>
      (await read()).reduce((sum, [machine, now]) => sum + now - (before.get(machine) ?? 0), 0);
  }

  #report(reason: string): void {
    this.#hasFailed = true;
    console.log(`FAILED in ${this.#trialName}: ${reason}`);
  }
}
