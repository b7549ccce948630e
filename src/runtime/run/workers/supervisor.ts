/**
 * The parent process of `crema-node --workers`: starts the workers, restarts those that die, and ends them together. It holds no data
 * and is no member. The first worker starts alone, because it takes the directory's lock and the machine's part in a founding.
 * @see docs/decisions/0063-workers.md
 */
// @public
import { randomBytes } from "node:crypto";
import { removeWorkerFolder } from "../../../consensus/disk/worker-folders.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { ShutdownStep } from "../../../foundation/ports/worker.ts";
import type { AcceptedFiles } from "../accepted-files.ts";
import type { NodeLog } from "../node-log.ts";
import { CallRelay } from "./call-relay.ts";
import {
  type Launch,
  type MachineState,
  NEEDS_DATA_DIR,
  type ToParent,
  type WorkerState,
} from "./messages.ts";
import { workerOptions } from "./worker-options.ts";
import { type Exit, type StartProcess, WorkerSlot } from "./worker-slot.ts";

/** The maximum number of other workers that a worker is given as seeds. */
const SEEDS_MAX = 3;
const SHUTDOWN_STEPS: readonly ShutdownStep[] = ["clients-released", "backup-flushed"];
const LOST_KEPT_MAX = 256;
const WATCH_EVERY_MS = 1_000;
/** The number of restarts while a stop waits. A worker that keeps failing helps no majority, and must not prevent the stop. */
const WAITING_RESTARTS_MAX = 5;

export interface SupervisorDeps {
  readonly options: Partial<NodeOptions>;
  readonly count: number;
  /** The further workers that have a folder in the data directory. */
  readonly stored: readonly number[];
  /** Whether a stop waits while a majority needs one of the workers. Default: false. */
  readonly waitsForMajority?: boolean;
  /** Returns the options with the default data directory, when the cluster needs one. Absent: the node must not use it. */
  readonly withDataDir?: (() => Pick<SupervisorDeps, "options" | "waitsForMajority">) | undefined;
  readonly start: StartProcess;
  readonly log: NodeLog;
  /** Called once, when all `workers` that can run are ready. */
  readonly onReady: (first: WorkerState, workers: number) => void;
}

export class Supervisor {
  /** Resolves with the exit code when no worker is left. */
  readonly ended: Promise<number>;
  #deps: SupervisorDeps;
  readonly #relay = new CallRelay();
  readonly #watch = setInterval(() => this.#checkSilence(), WATCH_EVERY_MS);
  /** The worker slots, by ascending number. */
  #slots: readonly WorkerSlot[];
  /** In `waiting`, a stop has been requested, and the workers serve until no majority needs any of them. */
  #phase: "starting" | "running" | "waiting" | "leaving" | "stopping" = "starting";
  /** The workers that have died in the phase `waiting`, and do not serve again yet. */
  readonly #returning = new Set<WorkerSlot>();
  #waitingRestarts = 0;
  #stopOrder: "stop" | "stopForGood" = "stop";
  #files: AcceptedFiles = {};
  readonly #runId = randomBytes(20).toString("hex");
  #machine: NodeId | null = null;
  #lost: readonly NodeId[] = [];
  /** The one worker that is notified of lost workers, and recovers their shards. */
  #recovering: WorkerSlot | undefined;
  #exitCode = 0;
  /** Folders that are being removed. */
  #removals: Promise<unknown> = Promise.resolve();
  #end: (code: number) => void = () => {};

  constructor(deps: SupervisorDeps) {
    const numbers = new Set([...Array.from({ length: deps.count }, (_, at) => at + 1), ...deps.stored]);
    this.#deps = deps;
    this.#slots = [...numbers].map((number) => new WorkerSlot(number, deps.stored.includes(number)));
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    this.#reconcile();
  }

  /** Stops all workers gracefully, as SIGTERM stops a node without workers. With `isForGood` they leave the cluster. */
  stop(isForGood = false): void {
    if (isForGood) this.#stopOrder = "stopForGood";
    const waits =
      !isForGood && this.#deps.waitsForMajority === true && (!this.#isEnding || this.#phase === "waiting");
    this.#phase = waits ? "waiting" : "stopping";
    this.#reconcile();
  }

  /** Ends all workers at once. */
  kill(): void {
    this.#phase = "stopping";
    for (const slot of this.#slots) slot.kill();
  }

  /** Whether the other machines can hold all copies. The parent decides this once, because the workers must stop alike. */
  get canBeSpared(): boolean {
    return this.#slots.some(({ state }) => state?.canBeSpared === true);
  }

  get #dataDir(): string | null {
    return this.#deps.options.dataDir ?? null;
  }

  get #running(): readonly WorkerSlot[] {
    return this.#slots.filter((slot) => slot.isRunning);
  }

  /** The workers that should serve. */
  get #staying(): readonly WorkerSlot[] {
    return this.#slots.slice(0, this.#deps.count);
  }

  get #isEnding(): boolean {
    return this.#phase === "waiting" || this.#phase === "leaving" || this.#phase === "stopping";
  }

  /** Starts, retires or ends workers as the current state requires, and publishes that state. Runs after every event. */
  #reconcile(): void {
    if (this.#phase === "waiting") this.#awaitConsent();
    else if (this.#isEnding) this.#endWorkers();
    else for (const slot of this.#slots) if (this.#mayStart(slot)) this.#start(slot);
    const staying = this.#staying;
    const isComplete = staying.every(
      ({ state }) => state?.isListening === true && state.notReadyReason === null,
    );
    const first = staying[0]?.state ?? null;
    const becomesReady = this.#phase === "starting" && isComplete && first !== null;
    if (becomesReady) this.#phase = "running";
    this.#publish();
    if (becomesReady) this.#deps.onReady(first, staying.length);
    if (this.#phase === "running" && isComplete)
      for (const slot of this.#slots)
        if (slot.number > this.#deps.count && slot.isMember) slot.order("retire");
  }

  #mayStart(slot: WorkerSlot): boolean {
    if (slot.isRunning || slot.isPausing) return false;
    if (slot.number === 1) return true;
    // The others may need a stored worker for their majority. A new one must find its machine in the map, or it would count as another.
    if (slot.hasData) return this.#machine !== null;
    return this.#slots.some(({ state }) => state?.membership === "named");
  }

  #start(slot: WorkerSlot): void {
    const { options, count, start, log } = this.#deps;
    const { number } = slot;
    // A first worker with a disk knows its cluster. Without one it must not found another while the others hold this one.
    const others = this.#slots.filter(
      (other) =>
        other !== slot && other.number <= count && (this.#dataDir === null ? other.isMember : number > 1),
    );
    const siblings = others.flatMap(({ lastState }) => lastState?.address ?? []).slice(0, SEEDS_MAX);
    const isServed = this.#slots.some(({ state }) => state?.isListening === true);
    const launch: Launch = {
      number,
      count,
      restarts: slot.starts,
      runId: this.#runId,
      machine: this.#machine,
      options: workerOptions(options, {
        number,
        count,
        siblings,
        boundPort: slot.lastState?.boundPort ?? null,
      }),
      ...(slot.starts > 0 && { files: this.#files }),
      hasSeeds: (options.seeds ?? []).length > 0,
      joinsSiblings: siblings.length > 0,
      canGetDisk: this.#deps.withDataDir !== undefined,
      listens: number > count ? "never" : isServed ? "when-ready" : "at-once",
    };
    if (number > count) log("info", `starting worker ${number} to hand over its data`);
    slot.start(start, launch, {
      onMessage: (message) => this.#received(slot, message),
      onExit: (exit, state) => this.#exited(slot, exit, state),
    });
  }

  #received(slot: WorkerSlot, message: ToParent): void {
    if (message.type === "files") {
      this.#files = { ...this.#files, ...message.files };
      return;
    }
    if (message.type === "ask") {
      this.#relay.ask(slot, message, this.#running);
      return;
    }
    if (message.type === "answer") {
      this.#relay.answered(slot, message.id, message.result);
      return;
    }
    if (message.type === "state" && slot.number === 1) this.#machine ??= message.state.machine;
    const isSurplus = slot.number > this.#deps.count;
    if (message.type === "leaving" && !isSurplus && !this.#isEnding) this.#phase = "leaving";
    if (message.type === "reached" && !this.#isEnding) slot.send({ type: "proceed", step: message.step });
    this.#reconcile();
  }

  #exited(slot: WorkerSlot, exit: Exit, state: WorkerState | null): void {
    const { log, count } = this.#deps;
    const how = exit.signal === null ? `exit code ${exit.code}` : `signal ${exit.signal}`;
    this.#relay.exited(slot);
    const returns =
      this.#phase === "waiting" &&
      exit.code !== 0 &&
      !slot.hasBegunToStop &&
      slot.hasData &&
      ++this.#waitingRestarts <= WAITING_RESTARTS_MAX;
    if (returns) this.#returning.add(slot);
    else this.#returning.delete(slot);
    if (this.#isEnding && !returns) {
      if (exit.code !== 0) log("error", `worker ${slot.number} ended with ${how}`);
      if (exit.code !== 0) this.#exitCode ||= 1;
    } else if (slot.number > count && slot.hasLeft && exit.code === 0) {
      this.#retired(slot);
    } else if (exit.code === NEEDS_DATA_DIR && !this.#slots.some(({ isMember }) => isMember)) {
      this.#useDataDir();
    } else if (this.#phase === "starting" && exit.code !== null && exit.code !== 0) {
      // The worker has logged why it cannot run, and another attempt would end the same way.
      log("error", `worker ${slot.number} failed to start (${how}): stopping`);
      this.#exitCode = exit.code;
      this.#phase = "stopping";
    } else {
      const pauseMs = slot.pause(() => this.#reconcile());
      log("error", `worker ${slot.number} ended with ${how}; restarting it in ${pauseMs} ms`);
      if (this.#dataDir === null) this.#lostWithoutDisk(state);
    }
    this.#reconcile();
  }

  /** Ends the workers that run in memory mode. The first one then stores a new machine id in the directory. */
  #useDataDir(): void {
    if (this.#deps.withDataDir === undefined) return;
    this.#deps = { ...this.#deps, ...this.#deps.withDataDir(), withDataDir: undefined };
    this.#machine = null;
    for (const slot of this.#running) slot.kill();
  }

  #lostWithoutDisk(state: WorkerState | null): void {
    if (state !== null) this.#lost = [...this.#lost, state.nodeId].slice(-LOST_KEPT_MAX);
    if (this.#slots.some(({ isMember }) => isMember)) return;
    // No worker knows the cluster any more, so the machine starts again from its seeds.
    for (const slot of this.#running) if (slot.number > 1 || slot.joinsSiblings) slot.kill();
  }

  #retired(slot: WorkerSlot): void {
    const { log } = this.#deps;
    this.#slots = this.#slots.filter((other) => other !== slot);
    if (this.#dataDir === null) return;
    const removal = removeWorkerFolder(this.#dataDir, slot.number).then(
      () => log("info", `worker ${slot.number} has handed over its data, and its folder was removed`),
      (error: unknown) =>
        log("warn", `failed to remove the folder of worker ${slot.number}: ${String(error)}`),
    );
    this.#removals = Promise.all([this.#removals, removal]);
  }

  /** Keeps the workers running until all of them may stop, and then ends them. */
  #awaitConsent(): void {
    for (const slot of this.#returning) {
      const isBack = slot.isMember && (slot.state?.isListening === true || slot.number > this.#deps.count);
      if (isBack) this.#returning.delete(slot);
      else if (this.#mayStart(slot)) this.#start(slot);
    }
    for (const slot of this.#running) {
      if (!this.#returning.has(slot)) slot.order("stop");
      // A worker without replicas or without a working disk does not wait, and ends alone.
      for (const step of SHUTDOWN_STEPS) if (slot.hasReached(step)) slot.proceed(step);
    }
    if (this.#returning.size > 0 || !this.#slots.every(({ mayStop }) => mayStop)) return;
    this.#phase = "stopping";
    this.#endWorkers();
  }

  #endWorkers(): void {
    const running = this.#running;
    for (const slot of this.#slots) slot.cancelPause();
    for (const slot of running)
      slot.order(this.#phase === "leaving" && (slot.isMember || slot.isLeaving) ? "leave" : this.#stopOrder);
    if (this.#deps.waitsForMajority === true) for (const slot of running) slot.order("stop-agreed");
    for (const step of SHUTDOWN_STEPS)
      if (running.every((slot) => slot.hasReached(step))) for (const slot of running) slot.proceed(step);
    if (running.length > 0) return;
    clearInterval(this.#watch);
    void this.#removals.then(() => this.#end(this.#exitCode));
  }

  #publish(): void {
    const { count } = this.#deps;
    const staying = this.#staying;
    const serving = staying.filter(({ state }) => state?.isListening === true);
    const firstOf = (reason: "notReadyReason" | "notServingReason"): string | null => {
      const slot = serving.find(({ state }) => state?.[reason] !== null);
      return slot === undefined ? null : `worker ${slot.number}: ${slot.state?.[reason]}`;
    };
    const missing = staying.filter((slot) => !serving.includes(slot));
    const problems = [
      ...missing.map(
        ({ number, isRunning }) => `worker ${number} is ${isRunning ? "starting" : "not running"}`,
      ),
      ...this.#slots
        .filter(({ number }) => number > count)
        .map(({ number }) => `worker ${number} is handing over its data`),
    ];
    const starting = this.#phase === "starting" ? (problems[0] ?? "the workers are starting") : null;
    const state: MachineState = {
      notReadyReason: firstOf("notReadyReason") ?? starting,
      notServingReason: firstOf("notServingReason") ?? (missing.length > 0 ? starting : null),
      problems,
      running: serving.length,
      gaveWay: this.#slots[0]?.state?.gaveWay ?? null,
      lost: [],
    };
    // Two workers that recover at once could each start a lost shard.
    if (this.#recovering?.isMember !== true) this.#recovering = this.#slots.find(({ isMember }) => isMember);
    const recovering = this.#recovering;
    for (const slot of this.#running) slot.tell(slot === recovering ? { ...state, lost: this.#lost } : state);
  }

  #checkSilence(): void {
    for (const slot of this.#running) {
      const silentMs = slot.silence(WATCH_EVERY_MS);
      if (silentMs === null) continue;
      this.#deps.log(
        "error",
        `worker ${slot.number} has not responded for ${silentMs / 1_000} s: killing it`,
      );
      slot.kill();
    }
  }
}
