/**
 * Machines that run nodes, in virtual time. What runs in them is the production code of every room above the adapters;
 * this file does what an operating system, a supervisor and `src/runtime/run` do around it: it binds addresses, starts
 * and kills processes. How a node lives on under a new id is production code, too (`node/lifecycle/node-supervisor.ts`).
 *
 * Nothing here injects faults or checks anything: `faults/` and `checkers/` do, through what is offered here.
 */

import { VolatileLogStore } from "../consensus/host/volatile-log-store.ts";
import { createClusterNode } from "../control/node/cluster-node.ts";
import { joinNamed } from "../control/node/joining/join.ts";
import {
  NodeSupervisor,
  optionsAfterDamage,
  optionsWithoutCluster,
  type SupervisorDeps,
} from "../control/node/lifecycle/node-supervisor.ts";
import type { DrainOptions } from "../control/node/lifecycle/shutdown.ts";
import type { NodePorts } from "../control/node/node-ports.ts";
import { describeEvent } from "../control/status/events/event-text.ts";
import type { LogLevel, NodeEvent } from "../fleet/member/node-events.ts";
import { type Address, formatAddress } from "../foundation/base/address.ts";
import { poisonReleasedBuffers } from "../foundation/base/buffers/buffer-pool.ts";
import { CLUSTER_VERSION_MIN } from "../foundation/base/cluster-version.ts";
import { CremaError } from "../foundation/base/errors.ts";
import { parseFsync } from "../foundation/base/fsync-policy.ts";
import type { ClusterId } from "../foundation/base/ids.ts";
import { Random } from "../foundation/base/random.ts";
import { type NodeOptions, resolveNodeOptions } from "../foundation/config/options.ts";
import { VolatileNoteFile } from "../foundation/ports/note-file.ts";
import type { KeyHash } from "../foundation/sharding/key-hash.ts";
import type { Replica } from "../keyspaces/eventual/replica.ts";
import { NameCache, type NameDone } from "../network/transport/name-cache.ts";
import { DriftingClock } from "./drifting-clock.ts";
import type { BootOptions, FleetObserver, FleetOptions } from "./fleet-options.ts";
import type { Life } from "./life.ts";
import { type FleetLife, type Machine, releaseOn, whereaboutsOf } from "./machine.ts";
import { Trace } from "./trace.ts";
import type { VirtualBucket } from "./virtual-bucket.ts";
import { VirtualClock } from "./virtual-clock.ts";
import { type CrashDamage, VirtualDisk } from "./virtual-disk.ts";
import { VirtualLogStore } from "./virtual-log-store.ts";
import { type CrashManner, VirtualNetwork } from "./virtual-network.ts";
import type { ProcessClockOptions, VirtualProcess } from "./virtual-process.ts";

const PORT = 7_946;
/** A fleet has many shards unless its options say otherwise, because one shard would hide the faults between shards. */
const SHARDS = 16;
/** Small, so that files are rewritten now and then. */
const REWRITE_BYTES_MIN = 256 * 1024;
/** What an operating system waits for DNS servers that do not answer. */
const RESOLVER_TIMEOUT_MS = 5_000;
const NO_DAMAGE: CrashDamage = Object.freeze({ loses: false, tears: false });

export class Fleet {
  readonly clock = new VirtualClock();
  readonly trace = new Trace();
  readonly network: VirtualNetwork;
  readonly random: Random;
  readonly machines: Machine[] = [];
  observer: FleetObserver | null = null;
  /** Every event of every node. */
  onEvent: (life: FleetLife, event: NodeEvent) => void = () => {};
  /** Every life, before it starts. */
  onLife: (life: FleetLife) => void = () => {};
  /** Every line for people that a node logs. */
  onLog: (message: string) => void = () => {};
  /** What a run cannot survive: code of a node threw outside of any group. */
  onCrash: (life: Life | null, error: unknown) => void = (_, error) => {
    throw error;
  };
  /** The eventual keyspaces of a new life; `isSuccessor`: the same process goes on under a new id. Default: each life starts empty. */
  replicaFor: ((machine: Machine, isSuccessor: boolean) => Replica) | null = null;
  /** The location of `backupTo` and `restoreFrom`. */
  bucket: VirtualBucket | null = null;
  /** Draws the rate of the clock by which a new process times its read leases. null: it uses its ordinary clock. */
  drawLeaseRate: (() => number) | null = null;
  readonly #parts: FleetOptions;
  readonly #byProcess = new Map<number, FleetLife>();
  /** Of the latest process of each machine. */
  readonly #supervisors = new Map<Machine, NodeSupervisor>();
  #addresses = 0;
  /** The first cluster that was founded while no other lived. */
  #clusterId: ClusterId | null = null;
  readonly #byName = new Map<string, Machine>();
  /** Names cannot be looked up now. */
  resolverFails = false;
  /** Until this time, some process waits for the lookup of a member's name to time out. */
  lookupsHangUntilMs = 0;
  /** When a machine was given another address last, under a running process. */
  movedAtMs = Number.NEGATIVE_INFINITY;
  /** Drain requests that have no result yet. A delayed request can remove `target` from a fleet that looks healthy. */
  readonly pendingDrains = new Set<{ readonly target: FleetLife; readonly via: FleetLife }>();
  #touched: FleetLife | null = null;
  #alsoTouched: FleetLife[] = [];

  constructor(parts: FleetOptions) {
    poisonReleasedBuffers();
    this.#parts = parts;
    this.random = new Random(Number(parts.seed >> 32n), Number(parts.seed & 0xffff_ffffn));
    this.network = new VirtualNetwork(this.clock, this.random.fork());
    this.clock.onEntered = (process, entry, detail) => this.#entered(process, entry, detail);
    this.clock.onSettled = () => this.#settled();
  }

  get nowMs(): number {
    return this.clock.nowMs();
  }

  get keyHash(): KeyHash {
    return this.#parts.keyHash;
  }

  /** Lets a process outside the fleet look up the names that members advertise. */
  resolveNamesFor(streams: { names: NameCache | null }, process: VirtualProcess): void {
    if (this.#parts.advertisesNames === true) streams.names = this.#namesKnownTo(process);
  }

  /** Adds a machine, with nothing running on it. */
  addMachine(clocks: ProcessClockOptions = {}): Machine {
    const number = this.machines.length + 1;
    const address = this.#newAddress();
    const disk = this.#newDisk();
    const machine = {
      number,
      name: address,
      address,
      life: null,
      lives: 0,
      lost: false,
      disk,
      notes: new VolatileNoteFile(),
      format: CLUSTER_VERSION_MIN,
      speaks: undefined,
      clocks,
    };
    this.machines.push(machine);
    this.#byName.set(formatAddress(address), machine);
    return machine;
  }

  /** What runs on `machine` from now on listens at an address that nobody had before, and no name leads there. */
  readdress(machine: Machine): void {
    if (machine.life !== null) throw new Error(`machine ${machine.number} runs a process`);
    this.#byName.delete(formatAddress(machine.name));
    machine.address = this.#newAddress();
    machine.name = machine.address;
    this.#byName.set(formatAddress(machine.name), machine);
  }

  /** `machine` is given another address while its process runs, as by DHCP. */
  move(machine: Machine): void {
    this.#moveTo(machine, this.#newAddress());
  }

  /** Each of `machines` is given the address that the one before it had. */
  exchangeAddresses(machines: readonly Machine[]): void {
    const addresses = machines.map(({ address }) => address);
    for (const machine of machines) this.#moveTo(machine, this.#newAddress());
    for (const [at, machine] of machines.entries()) {
      const address = addresses.at(at - 1);
      if (address !== undefined) this.#moveTo(machine, address);
    }
  }

  /** Somebody puts an empty disk into `machine`, if it has one at all. */
  replaceDisk(machine: Machine): void {
    machine.notes = new VolatileNoteFile();
    this.#archive(machine);
  }

  #archive(machine: Machine): void {
    machine.disk = this.#newDisk();
    machine.format = CLUSTER_VERSION_MIN;
  }

  /** Machines with data that run a process which stays, or will run one again. */
  get staying(): number {
    return this.machines.filter(
      ({ lost, life, isWithoutData }) => !lost && !isWithoutData && life?.leaving !== true,
    ).length;
  }

  /** Lives that have not ended, paused ones among them. */
  get lives(): readonly FleetLife[] {
    return this.machines.flatMap(({ life }) => (life === null ? [] : [life]));
  }

  /** Lives that the cluster counts on: running, members, not on their way out. */
  get members(): readonly FleetLife[] {
    return this.lives.filter(
      (life) =>
        !life.leaving && !life.node.standing.isRemoved && life.node.control.isListed && !this.isStray(life),
    );
  }

  /** The members that have a weight. */
  get dataMembers(): readonly FleetLife[] {
    return this.members.filter(({ node }) => node.options.weight > 0);
  }

  /** There is a cluster. */
  get isFounded(): boolean {
    return this.#clusterId !== null;
  }

  /** Whether `life` belongs to a cluster that was founded beside the one of this fleet. */
  isStray({ node: { clusterId } }: FleetLife): boolean {
    return clusterId !== null && clusterId !== this.#clusterId;
  }

  /** The option `zone` for the machine or client with this number; empty in a fleet without zones. */
  zoneOption(number: number): { readonly zone?: string } {
    const { zones = 0 } = this.#parts;
    return zones === 0 ? {} : { zone: `zone-${number % zones}` };
  }

  /** Starts a process on `machine`. `seeds`: what its command line names; none founds a cluster of its own. */
  boot(
    machine: Machine,
    seeds: readonly Address[],
    { speaks, provider, worker, ...options }: BootOptions = {},
  ): FleetLife {
    if (machine.life !== null) throw new Error(`machine ${machine.number} runs a process already`);
    if (machine.disk === null) machine.notes = new VolatileNoteFile();
    machine.speaks = speaks;
    machine.nodeName = options.name;
    machine.worker = worker ?? this.#parts.workerAt?.(machine);
    machine.seedProviders = provider === undefined ? [] : [provider];
    const resolved = resolveNodeOptions({
      shards: SHARDS,
      ...this.#parts.nodeOptions,
      ...(machine.isWithoutData === true ? { weight: 0 } : {}),
      ...this.zoneOption(
        machine.worker === undefined ? machine.number : Number.parseInt(machine.worker.machine.slice(-4), 16),
      ),
      ...options,
      seeds: [...seeds, ...machine.seedProviders],
      insecure: true,
      ...(this.#parts.advertisesNames === true ? { advertise: `m${machine.number}.test` } : {}),
    });
    const life = this.#open(machine, resolved);
    this.#supervisors.set(machine, new NodeSupervisor(life.node, this.#supportOn(machine)));
    this.#begins(life);
    life.node.start();
    return life;
  }

  #open(machine: Machine, given: NodeOptions, isSuccessor = false): FleetLife {
    const process = this.clock.process(machine.clocks);
    machine.lives++;
    const name = machine.lives === 1 ? `m${machine.number}` : `m${machine.number}#${machine.lives}`;
    const named = { ...given, name: machine.nodeName ?? name };
    const { options, ...memory } = this.#memoryOf(machine, process, name, named);
    const datagrams = this.network.datagrams(machine.address, process);
    const streams = this.network.streams(machine.address, process);
    if (this.#parts.advertisesNames === true) {
      datagrams.names = this.#namesKnownTo(process);
      streams.names = datagrams.names;
    }
    const holder: { life: FleetLife | null } = { life: null };
    const probe = this.observer?.probeFor(() => holder.life as FleetLife);
    const node = createClusterNode(
      {
        clock: process,
        random: this.random.fork(),
        datagrams,
        streams,
        resolver: this.#parts.resolver ?? { resolve: (seed) => this.#resolve(seed) },
        ...(this.#parts.moves === true ? { whereabouts: whereaboutsOf(machine) } : {}),
        seedProviders: machine.seedProviders ?? [],
        ...(machine.worker === undefined ? {} : { worker: machine.worker }),
        ...memory,
        notes: machine.notes,
        ...(machine.formerCluster === undefined ? {} : { formerCluster: machine.formerCluster }),
        machineId: machine.machineId,
        unusedDirectories: machine.unusedDirectories && (async () => machine.unusedDirectories ?? []),
        canGetDisk: machine.hasNoDirectory === true,
        ...releaseOn(machine),
        ...(this.replicaFor === null ? {} : { replica: this.replicaFor(machine, isSuccessor) }),
        ...(this.bucket === null ? {} : { backupStores: this.bucket.storesFor(process, options) }),
        keyHash: this.#parts.keyHash,
        ...(this.#parts.host === undefined ? {} : { host: this.#parts.host }),
        ...(this.#parts.partBytesMax === undefined ? {} : { partBytesMax: this.#parts.partBytesMax }),
        ...(this.#parts.memory === undefined ? {} : { memory: this.#parts.memory }),
        ...(this.drawLeaseRate === null
          ? {}
          : { leaseClock: new DriftingClock(this.clock, process, this.drawLeaseRate()) }),
        ...(probe === undefined ? {} : { probe }),
      },
      options,
      (level, message) => this.#logged(name, level, message),
    );
    const life: FleetLife = {
      name,
      machine: machine.number,
      get address() {
        return machine.address;
      },
      process,
      node,
      host: machine,
      isBack: (memory.past?.node ?? null) !== null,
      leaving: false,
    };
    holder.life = life;
    machine.life = life;
    this.#byProcess.set(process.number, life);
    const seeds = options.seeds.length === 0 ? "none" : options.seeds.join(", ");
    this.trace.say(this.nowMs, name, `starts as node ${node.nodeId}, seeds ${seeds}`);
    this.observer?.started(life);
    this.onLife(life);
    node.events.add((event) => this.#heard(life, event));
    return life;
  }

  #begins(life: FleetLife): void {
    life.node.hooks.onDrainAsked = () => void this.leave(life, async () => {}, { policy: "until-safe" });
    life.node.hooks.onDisplaced = () => this.#exit(life);
    life.node.hooks.onRefused = ({ message }) => {
      this.#logged(life.name, "error", message);
      void life.node.close().then(() => this.#exit(life));
    };
    life.node.serversOpened(0, 0);
  }

  /** What `machine` does for the lives of the node that was started there. */
  #supportOn(machine: Machine): SupervisorDeps {
    let life = machine.life;
    return {
      mayGoOn: () => life !== null && !life.leaving && machine.life === life,
      ending: () => {
        if (life !== null) life.leaving = true;
      },
      putAside: async () => {
        if (life === null || machine.life !== life) throw new Error("its process was killed meanwhile");
        this.#end(life);
        this.#archive(machine);
      },
      open: async (options) => {
        life = this.#open(machine, options, true);
        return life.node;
      },
      dataDir: () => {
        machine.hasNoDirectory = false;
        return "state";
      },
      begins: () => {
        if (life !== null) this.#begins(life);
      },
      failed: (error) =>
        this.trace.say(this.nowMs, `m${machine.number}`, `does not come back: ${String(error)}`),
      log: (level, message) => this.#logged(life?.name ?? `m${machine.number}`, level, message),
    };
  }

  /**
   * Ends the process at once: nothing of it runs any more, and nobody is told but by its kernel. `damage`: what becomes of
   * writes that are not synced, where the machine has a disk.
   */
  kill(life: FleetLife, manner: CrashManner, damage: CrashDamage = NO_DAMAGE): void {
    if (life.host.life !== life) return;
    this.trace.say(this.nowMs, life.name, manner === "killed" ? "is killed" : "loses its power");
    this.network.crash(life.address, manner);
    life.host.disk?.crash(damage);
    this.#end(life);
  }

  /**
   * SIGTERM: the node hands over and leaves, within its budget. Resolves when its process has ended. `closeServers`: lets its
   * clients go. `manner`: what else the end of the process, or an order, says.
   */
  async leave(
    life: FleetLife,
    closeServers: () => Promise<void> = async () => {},
    manner: DrainOptions = {},
  ): Promise<void> {
    if (life.leaving || life.host.life !== life) return;
    life.leaving = true;
    this.trace.say(this.nowMs, life.name, "is asked to leave");
    await life.node.leave(closeServers, manner);
    if (life.host.life !== life) return;
    life.host.lost = true;
    this.#end(life);
  }

  /** SIGTERM where the machine has a disk: the node hands over, ends, and stays a member. Its machine may start it again. */
  async stop(life: FleetLife, closeServers: () => Promise<void> = async () => {}): Promise<void> {
    if (life.leaving || life.host.life !== life) return;
    life.leaving = true;
    this.trace.say(this.nowMs, life.name, "is asked to stop");
    await life.node.stop(closeServers);
    if (life.host.life === life) this.#end(life);
  }

  /** The program on `machine` calls `join`. */
  join(machine: Machine, addresses: readonly Address[], timeoutMs: number): Promise<void> {
    const supervisor = this.#supervisors.get(machine);
    if (supervisor === undefined) throw new Error(`machine ${machine.number} has never run a process`);
    this.trace.say(
      this.nowMs,
      `m${machine.number}`,
      `is asked to join ${addresses.map(formatAddress).join(", ")}`,
    );
    return joinNamed(supervisor, this.clock, { seeds: addresses, addresses, timeoutMs, force: false });
  }

  /** Nothing of the process runs for so long. */
  pause(life: FleetLife, durationMs: number): void {
    if (!life.process.running) return;
    this.trace.say(this.nowMs, life.name, `pauses for ${durationMs.toFixed(0)} ms`);
    life.process.pause();
    this.clock.setTimer(durationMs, () => this.resume(life));
  }

  resume(life: FleetLife): void {
    if (!life.process.paused) return;
    this.trace.say(this.nowMs, life.name, "goes on");
    life.process.resume();
  }

  /** Waits in virtual time for what `work` promises; false when it takes longer. */
  async settle(work: Promise<unknown>, limitMs: number): Promise<boolean> {
    let done = false;
    const mark = (): void => {
      done = true;
    };
    work.then(mark, mark);
    return this.clock.runUntil(() => done, limitMs);
  }

  async #resolve(seed: Address): Promise<readonly Address[]> {
    if (this.resolverFails) return [];
    return [this.#byName.get(formatAddress(seed))?.address ?? seed];
  }

  /** What a process learns of names like `m3.test`, and keeps. */
  #namesKnownTo(process: VirtualProcess): NameCache {
    const lookUp = (name: string, done: NameDone): void => {
      const { clock } = this;
      if (this.resolverFails) this.lookupsHangUntilMs = this.nowMs + RESOLVER_TIMEOUT_MS;
      clock.setTimer(this.resolverFails ? RESOLVER_TIMEOUT_MS : this.network.drawDelayMs(), () => {
        const machine = this.machines[Number(name.slice(1, name.indexOf("."))) - 1];
        if (this.resolverFails || machine === undefined) done(new Error(`getaddrinfo EAI_AGAIN ${name}`), []);
        else done(null, [machine.address.host]);
      });
    };
    return new NameCache({ lookUp, nowMs: () => process.nowMs() });
  }

  #moveTo(machine: Machine, address: Address): void {
    const before = machine.address;
    machine.address = address;
    if (machine.life === null) return;
    this.movedAtMs = this.nowMs;
    this.trace.say(this.nowMs, machine.life.name, `has the address ${formatAddress(address)} now`);
    this.network.move(before, address);
  }

  #end(life: FleetLife): void {
    life.process.halt();
    life.host.life = null;
    this.#byProcess.delete(life.process.number);
    this.observer?.ended(life);
    this.trace.say(this.nowMs, life.name, "has ended");
  }

  /** The node has closed itself for good, and its process ends. */
  #exit(life: FleetLife): void {
    if (life.host.life !== life) return;
    life.leaving = true;
    life.host.lost = true;
    this.#end(life);
  }

  #newAddress(): Address {
    const number = ++this.#addresses;
    return { host: `10.0.${number >> 8}.${number & 255}`, port: PORT };
  }

  #newDisk(): VirtualDisk | null {
    return this.#parts.durable === true ? new VirtualDisk(this.clock, this.random.fork()) : null;
  }

  /**
   * What a process finds when it starts, and what it is started with. A disk that cannot be read is of no use: it is put aside. Where that is
   * an error, because the node knows nobody else, somebody puts in another one.
   */
  #memoryOf(
    machine: Machine,
    process: VirtualProcess,
    name: string,
    options: NodeOptions,
  ): Pick<NodePorts, "store" | "past" | "journal"> & { readonly options: NodeOptions } {
    if (machine.disk === null || machine.hasNoDirectory === true)
      return { options, store: new VolatileLogStore() };
    try {
      const fsync = parseFsync(options.fsync) ?? { type: "always" };
      const disk = { rewriteBytesMin: REWRITE_BYTES_MIN, fsync };
      const store = new VirtualLogStore(machine.disk, process, disk, process);
      const past = store.past();
      const started = past.node?.clusterId != null ? options : optionsWithoutCluster(options, machine.notes);
      return { options: started, store, past, journal: machine.disk.journal.open() };
    } catch (error) {
      if (!(error instanceof CremaError) || error.code !== "CREMA_STORE_DAMAGED") throw error;
      this.trace.say(this.nowMs, name, `${error.message}: it gets a new disk`);
      machine.disk = this.#newDisk();
      return this.#memoryOf(machine, process, name, optionsAfterDamage(options, machine.notes) ?? options);
    }
  }

  #heard(life: FleetLife, event: NodeEvent): void {
    if (event.type === "founded" && this.dataMembers.length === 0) this.#clusterId = event.clusterId;
    this.trace.say(this.nowMs, life.name, describeEvent(event));
    this.onEvent(life, event);
  }

  #logged(name: string, level: LogLevel, message: string): void {
    this.trace.say(this.nowMs, name, level === "debug" ? message : `${level}: ${message}`);
    this.onLog(message);
  }

  #entered(process: VirtualProcess, entry: number, detail: number): void {
    this.trace.entered(this.clock.nowMs(), process.number, entry, detail);
    const life = this.#byProcess.get(process.number);
    if (life === undefined || life === this.#touched) return;
    if (this.#touched === null) this.#touched = life;
    else this.#alsoTouched.push(life);
  }

  #settled(): void {
    const first = this.#touched;
    if (first === null || this.observer === null) return;
    this.#touched = null;
    if (first.host.life === first) this.observer.after(first);
    if (this.#alsoTouched.length === 0) return;
    for (const life of this.#alsoTouched) if (life.host.life === life) this.observer.after(life);
    this.#alsoTouched = [];
  }
}
