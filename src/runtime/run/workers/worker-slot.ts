/** The parent's record of one worker number, across the restarts of its process. */
// @public

import { Backoff } from "../../../foundation/base/backoff.ts";
import type { ShutdownStep } from "../../../foundation/ports/worker.ts";
import type { Launch, MachineState, ToParent, ToWorker, WorkerState } from "./messages.ts";

const RESTART_BACKOFF = Object.freeze({ firstMs: 100, maxMs: 30_000 });
/** After a process has run this long, the next pause is the shortest again. */
const STABLE_MS = 60_000;
/** A worker is killed after this silence, which far exceeds any GC pause. A hung one blocks its connections and unreplicated shards. */
const SILENCE_MS_MAX = 60_000;

export interface Exit {
  readonly code: number | null;
  readonly signal: string | null;
}

export interface WorkerProcess {
  /** Sends a message to the worker, unless its process has ended. */
  send(message: ToWorker): void;
  kill(): void;
}

export type StartProcess = (
  launch: Launch,
  listener: { onMessage(message: ToParent): void; onExit(exit: Exit): void },
) => WorkerProcess;

export interface SlotListener {
  onMessage(message: ToParent): void;
  /** Called when the process has exited, with the last state that it reported. */
  onExit(exit: Exit, state: WorkerState | null): void;
}

/** The state of one worker process. */
interface Run {
  readonly process: WorkerProcess;
  readonly launch: Launch;
  readonly reached: Set<ShutdownStep>;
  /** The commands and shutdown steps that were sent to the process. */
  readonly sent: Set<string>;
  state: WorkerState | null;
  wasMember: boolean;
  mayStop: boolean;
  told: string;
  /** Silence and age are counted by the parent's timer, so that a suspended machine does not look like a hanging worker. */
  silentMs: number;
  ageMs: number;
}

export class WorkerSlot {
  readonly number: number;
  /** Whether the worker's folder may hold the data of a member. */
  hasData: boolean;
  starts = 0;
  /** The last state that this process or an earlier one has reported. */
  lastState: WorkerState | null = null;
  /** Whether the worker has handed all its data over to the cluster. */
  hasLeft = false;
  /** Whether the worker's stop is past its wait for the majority. */
  hasBegunToStop = false;
  #run: Run | null = null;
  #pause: NodeJS.Timeout | null = null;
  readonly #backoff = new Backoff(RESTART_BACKOFF);

  constructor(number: number, hasData: boolean) {
    this.number = number;
    this.hasData = hasData;
  }

  get isRunning(): boolean {
    return this.#run !== null;
  }

  get isPausing(): boolean {
    return this.#pause !== null;
  }

  get state(): WorkerState | null {
    return this.#run?.state ?? null;
  }

  get isMember(): boolean {
    return this.state !== null && this.state.membership !== "none";
  }

  get isLeaving(): boolean {
    return this.#run?.sent.has("leave") === true;
  }

  /** Whether the worker is down or stopping, or has reported that no majority needs it. */
  get mayStop(): boolean {
    return this.hasBegunToStop || (this.#run?.mayStop ?? true);
  }

  /** Whether the worker was started to join other workers, and founds no cluster. */
  get joinsSiblings(): boolean {
    return this.#run?.launch.options.bootstrap === "never";
  }

  start(startProcess: StartProcess, launch: Launch, listener: SlotListener): void {
    const process = startProcess(launch, {
      onMessage: (message) => {
        if (this.#run !== run) return;
        this.#note(run, message);
        listener.onMessage(message);
      },
      onExit: (exit) => {
        this.#run = null;
        if (run.ageMs >= STABLE_MS) this.#backoff.reset();
        listener.onExit(exit, run.state);
      },
    });
    const run: Run = {
      process,
      launch,
      reached: new Set(),
      sent: new Set(),
      state: null,
      wasMember: false,
      mayStop: false,
      told: "",
      silentMs: 0,
      ageMs: 0,
    };
    this.#run = run;
    this.hasLeft = false;
    this.starts++;
  }

  /** Calls `then` after a pause that doubles with each early exit. Returns its length. */
  pause(then: () => void): number {
    const pauseMs = this.#backoff.next();
    this.#pause = setTimeout(() => {
      this.#pause = null;
      then();
    }, pauseMs);
    return pauseMs;
  }

  cancelPause(): void {
    if (this.#pause !== null) clearTimeout(this.#pause);
    this.#pause = null;
  }

  send(message: ToWorker): void {
    this.#run?.process.send(message);
  }

  /** Sends a shutdown command, at most once to each process. */
  order(type: "stop" | "stopForGood" | "stop-agreed" | "leave" | "retire"): void {
    this.#sendOnce(type, { type });
  }

  proceed(step: ShutdownStep): void {
    this.#sendOnce(step, { type: "proceed", step });
  }

  hasReached(step: ShutdownStep): boolean {
    return this.#run?.reached.has(step) === true;
  }

  /** Sends the machine's state, unless the process already has it. */
  tell(state: MachineState): void {
    const text = JSON.stringify(state);
    if (this.#run === null || this.#run.told === text) return;
    this.#run.told = text;
    this.send({ type: "machine", state });
  }

  /** Counts `elapsedMs`. Returns how long the process has been silent if that is too long, otherwise null. */
  silence(elapsedMs: number): number | null {
    const run = this.#run;
    if (run === null) return null;
    run.ageMs += elapsedMs;
    // Loading a large data directory may take any time.
    if (run.wasMember) run.silentMs += elapsedMs;
    return run.silentMs >= SILENCE_MS_MAX ? run.silentMs : null;
  }

  kill(): void {
    this.#run?.process.kill();
  }

  #note(run: Run, message: ToParent): void {
    run.silentMs = 0;
    if (message.type === "reached") run.reached.add(message.step);
    if (message.type === "consent") run.mayStop = message.mayStop;
    if (message.type === "stopping") this.hasBegunToStop = true;
    if (message.type === "left") this.hasLeft = true;
    if (message.type !== "state") return;
    run.state = message.state;
    this.lastState = message.state;
    run.wasMember ||= this.isMember;
    this.hasData ||= run.wasMember && run.launch.options.dataDir != null;
  }

  #sendOnce(name: string, message: ToWorker): void {
    if (this.#run === null || this.#run.sent.has(name)) return;
    this.#run.sent.add(name);
    this.send(message);
  }
}
