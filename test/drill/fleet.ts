/** The machines of one cluster, operated as the manual says. The founder gets a preset, and the others only seeds. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Random } from "../../src/foundation/base/random.ts";
import type { PresetName } from "../../src/foundation/config/presets.ts";
import type { ClusterStatus } from "../../src/index.ts";
import { freePorts } from "../support/free-ports.ts";
import type { Load } from "./load.ts";
import { Machine, type MachineOptions } from "./machine.ts";
import type { MemoryGroups } from "./memory-groups.ts";

export const MIB = 2 ** 20;
const COPIES = 3;
const POLL_MS = 400;
/** The sizes of machines, in percent of the nominal size. The first three have the largest, so the first replacement is smaller than all. */
const PERCENTS = [100, 99, 98, 97];

export interface FleetOptions extends Pick<MachineOptions, "onTurn"> {
  /** The start of the machines' names. */
  readonly name: string;
  readonly preset: PresetName;
  readonly machineMib: number;
  readonly groups: MemoryGroups;
  readonly logFolder: string;
  readonly dataFolder: string;
  readonly random: Random;
  readonly load: Load;
  readonly signal: AbortSignal;
  readonly fail: (reason: string) => void;
}

export class Fleet {
  /** The current machines. Those of the founding come first, in a drawn order, and then the others by age. */
  readonly machines: Machine[] = [];
  /** The unmet condition of the current wait, for the report of a failure. */
  waitingFor: string | null = null;
  readonly #options: FleetOptions;
  readonly #started: Machine[] = [];
  readonly #percents: readonly number[];
  readonly #sampler = setInterval(() => this.#sampleMemory(), 250);
  #peak = { bytes: 0, ofBytes: 1, name: "" };
  #snapshotBytes = 0;

  constructor(options: FleetOptions) {
    this.#options = options;
    this.#percents = [...options.random.shuffle(PERCENTS.slice(0, COPIES)), ...PERCENTS.slice(COPIES)];
  }

  get oldest(): Machine {
    const [machine] = this.machines;
    if (machine === undefined) throw new Error("no machine runs");
    return machine;
  }

  async status(machine = this.oldest): Promise<ClusterStatus> {
    return JSON.parse(await machine.get("/status"));
  }

  /** Starts machines together, and puts each in service when it is ready. */
  async add(count: number): Promise<void> {
    const { preset, load } = this.#options;
    const seeds = this.machines.flatMap(({ address }) => ["--seed", address]);
    const flags = seeds.length === 0 ? ["--preset", preset] : seeds;
    for (const machine of (await freePorts(count, 3)).map((port) => this.#start(port, flags))) {
      await this.until(() => machine.get("/readyz"));
      await this.#checkLimit(machine);
      load.attach(machine.respPort);
    }
  }

  /** Stops a machine once it says that this is safe. A node with a disk stays a member after SIGTERM, so it leaves first if another can take its data. */
  async retire(machine: Machine): Promise<void> {
    const { preset, load, signal } = this.#options;
    await this.until(() => machine.get("/safe-to-stop"));
    await load.detach(machine.respPort);
    await this.#remove(machine);
    this.waitingFor = `the exit of ${machine.name}`;
    if (preset === "store" && this.machines.length >= COPIES) await machine.leave(signal);
    await machine.end("SIGTERM");
  }

  async kill(machine: Machine): Promise<void> {
    await this.#remove(machine);
    await Promise.all([machine.end("SIGKILL"), this.#options.load.detach(machine.respPort)]);
  }

  /** Kills a machine's process, and starts it again with its data directory. */
  async restart(machine: Machine): Promise<void> {
    const { groups, load, signal } = this.#options;
    await this.#remove(machine);
    const detached = load.detach(machine.respPort);
    await machine.end("SIGKILL", true);
    signal.throwIfAborted();
    const next = this.#launch({
      ...machine.options,
      group: groups.create(machine.name, machine.memoryBytes),
    });
    await this.until(() => next.get("/readyz"));
    await detached;
    load.attach(next.respPort);
  }

  /** Freezes the machine that leads the fewest shards. The load goes on through the others. */
  async pauseFollower(seconds: number): Promise<void> {
    const { load, random, signal } = this.#options;
    const { members, shards } = await this.status();
    const leaders = shards.map(({ leader }) => members.find(({ nodeId }) => nodeId === leader)?.name);
    const led = ({ name }: Machine): number => leaders.filter((leader) => leader === name).length;
    const machine = random
      .shuffle([...this.machines])
      .reduce((best, each) => (led(each) < led(best) ? each : best));
    await load.detach(machine.respPort);
    machine.signal("SIGSTOP");
    await delay(seconds * 1_000, undefined, { signal });
    machine.signal("SIGCONT");
    await this.settle();
    load.attach(machine.respPort);
  }

  /** Waits until every machine is ready, and reports all copies of every group as current, and no move. Returns whether it had to wait. */
  settle(): Promise<boolean> {
    let attempts = 0;
    return this.until(async () => {
      attempts++;
      for (const machine of this.machines) {
        this.#checkCopies(await this.status(machine));
        await machine.get("/readyz");
      }
      return attempts > 1;
    });
  }

  /** Waits until every machine holds a shard. The cluster seems settled between the end of a split and its first move. */
  spread(): Promise<void> {
    return this.until(async () => {
      const { size } = new Set((await this.status()).shards.flatMap(({ voters }) => voters));
      if (size < this.machines.length) throw new Error(`only ${size} machines hold a shard`);
    });
  }

  /** Returns the bytes of snapshots that the machines have received since the last call. */
  async takeSnapshotBytes(): Promise<number> {
    let bytes = this.#snapshotBytes;
    this.#snapshotBytes = 0;
    for (const machine of this.machines) bytes += await machine.takeSnapshotBytes();
    return bytes;
  }

  /** Describes the process that came closest to its limit since the last call. */
  takePeak(): string {
    this.#sampleMemory();
    const { bytes, ofBytes, name } = this.#peak;
    this.#peak = { bytes: 0, ofBytes: 1, name: "" };
    return `${Math.round(bytes / MIB)} of ${Math.round(ofBytes / MIB)} MiB (${name})`;
  }

  /** Returns the problems that any running machine reports. */
  async problems(): Promise<string[]> {
    const reports = this.machines
      .filter(({ isRunning }) => isRunning)
      .map((machine) =>
        this.status(machine).then(
          ({ problemList = [] }) => problemList.map(({ kind, text }) => `${kind}: ${text}`),
          (error) => [`${machine.name} gives no status: ${error}`],
        ),
      );
    return [...new Set((await Promise.all(reports)).flat())];
  }

  async close(): Promise<void> {
    clearInterval(this.#sampler);
    await Promise.all(this.#started.map((machine) => machine.end("SIGKILL")));
  }

  #start(port: number, flags: readonly string[]): Machine {
    const { preset, machineMib, groups, logFolder, dataFolder, signal, onTurn, fail } = this.#options;
    signal.throwIfAborted();
    const name = `${this.#options.name}-${this.#started.length + 1}`;
    const percent = this.#percents[this.#started.length % PERCENTS.length] ?? 100;
    const memoryBytes = Math.round((machineMib * percent) / 100) * MIB;
    const dataDir = preset === "store" ? join(dataFolder, name) : null;
    const group = groups.create(name, memoryBytes);
    const logFile = join(logFolder, `${name}.log`);
    writeFileSync(logFile, "");
    return this.#launch({ name, memoryBytes, group, port, flags, dataDir, logFile, onTurn, fail });
  }

  #launch(options: MachineOptions): Machine {
    const machine = new Machine(options);
    this.#started.push(machine);
    this.machines.push(machine);
    return machine;
  }

  async #remove(machine: Machine): Promise<void> {
    this.#snapshotBytes += await machine.takeSnapshotBytes();
    this.#sampleMemory();
    this.machines.splice(this.machines.indexOf(machine), 1);
  }

  /** Checks that the node has derived its limit from its cgroup, by the manual's rule. V8's heap can lower the limit a little. */
  async #checkLimit(machine: Machine): Promise<void> {
    const { bytesMax } = await this.until(async () => {
      const { capacity, nodeId } = await this.status(machine);
      const usage = capacity?.machines.find((each) => each.machine === nodeId);
      if (usage === undefined) throw new Error(`${machine.name} reports no capacity`);
      return usage;
    });
    const byRule = (machine.memoryBytes - 512 * MIB) / (this.#options.preset === "store" ? 2.5 : 1.5);
    const expected = Math.max(byRule, machine.memoryBytes / 8);
    if (bytesMax === null || bytesMax > expected || bytesMax < 0.75 * expected)
      throw new Error(
        `${machine.name} derived a limit of ${bytesMax} bytes from a cgroup of ${machine.memoryBytes}`,
      );
  }

  #checkCopies({ members, system, shards, split, merge }: ClusterStatus): void {
    if (split !== undefined || merge !== undefined) throw new Error("a split or merge is in progress");
    const live = members.filter(
      ({ name, state }) => state === "alive" && this.machines.some((each) => each.name === name),
    );
    if (live.length !== this.machines.length)
      throw new Error(`${live.length} of ${this.machines.length} members are alive`);
    for (const group of [...shards, system]) {
      const { leader, voters, unavailable, learners, joint, wanted, quarantined = [] } = group;
      const copies = live.filter(
        ({ nodeId }) => voters.includes(nodeId) && !unavailable?.includes(nodeId),
      ).length;
      const isMoving =
        joint || (group !== system && (learners.length > 0 || wanted.some((id) => !voters.includes(id))));
      if (
        leader === null ||
        copies < Math.max(Math.min(COPIES, live.length), voters.length) ||
        isMoving ||
        quarantined.length > 0
      )
        throw new Error(`a group has not settled, with ${copies} current copies: ${JSON.stringify(group)}`);
    }
  }

  /** Repeats `attempt` until it succeeds. The step's deadline ends the wait through the signal. */
  async until<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        const result = await attempt();
        this.waitingFor = null;
        return result;
      } catch (error) {
        this.waitingFor = error instanceof Error ? error.message : String(error);
      }
      await delay(POLL_MS, undefined, { signal: this.#options.signal });
    }
  }

  #sampleMemory(): void {
    for (const machine of this.#started) {
      const { memoryBytes: ofBytes, name } = machine;
      const bytes = machine.takePeakBytes();
      if (bytes / ofBytes > this.#peak.bytes / this.#peak.ofBytes) this.#peak = { bytes, ofBytes, name };
    }
  }
}
