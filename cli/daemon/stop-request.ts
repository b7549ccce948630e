import { DRAIN_OVERTIME_MS_MAX } from "../../src/foundation/base/limits.ts";
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from "../../src/foundation/config/options.ts";
import type { NodeEvent } from "../../src/index.ts";
import { isSecondRequest } from "../repeated-signal.ts";
import type { Logger } from "./log.ts";

export const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGPWR"] as const;
/** Time for closing the data directory, after the steps that `--drain-timeout` limits. */
const CLOSE_MS = 5_000;
/** The final backup may exceed `--drain-timeout` by this much. */
const FINAL_BACKUP_MS = 5_000;

/** Turns the first stop signal into a graceful stop. A second signal ends the process at once. */
export class StopRequest {
  readonly requested: Promise<void>;
  /** Resolves at the first signal, also if a stop was requested earlier. */
  readonly signalled: Promise<void>;
  /** Tells whether the other machines can hold all copies. SIGPWR makes the node leave only then, so a fleet that is powered off keeps its copies. */
  canBeSpared: () => boolean = () => false;
  /** Whether this stop leaves the cluster, as with `--leave-on-stop`. */
  isForGood = false;
  /** Resolves when the node has begun the steps of its stop that have a time limit. */
  readonly #begun: Promise<void>;
  readonly #log: Logger;
  #resolveBegun: () => void = () => {};
  #resolve: () => void = () => {};
  #resolveSignalled: () => void = () => {};
  #signal: NodeJS.Signals | null = null;
  #signalledAtMs = 0;

  constructor(log: Logger) {
    this.#log = log;
    this.requested = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.signalled = new Promise((resolve) => {
      this.#resolveSignalled = resolve;
    });
    this.#begun = new Promise((resolve) => {
      this.#resolveBegun = resolve;
    });
  }

  /** Takes the events of the node, from which {@link limitStop} learns that a wait for the majority is over. */
  follow({ type }: NodeEvent): void {
    if (type === "stopping" || type === "leaving") this.#resolveBegun();
  }

  get isSignalled(): boolean {
    return this.#signal !== null;
  }

  /** Handles the stop signals, including SIGHUP, so that closing the terminal stops the node. */
  watchSignals(): void {
    for (const signal of STOP_SIGNALS) process.on(signal, () => this.#onSignal(signal));
  }

  #onSignal(signal: NodeJS.Signals): void {
    // A closing terminal may send SIGHUP more than once, and the shell may then send a signal of its own.
    if (this.#signal !== null && signal === "SIGHUP") return;
    if (this.#signal !== null && this.#signal !== "SIGHUP") {
      if (signal === this.#signal && !isSecondRequest(this.#signalledAtMs)) return;
      this.#log.warn(`${signal} received again: exiting immediately`);
      process.exit(1);
    }
    const isFirst = this.#signal === null;
    this.#signal = signal;
    this.#signalledAtMs = performance.now();
    if (!isFirst) return;
    this.#log.info(`${signal} received: shutting down gracefully; a second signal exits immediately`);
    if (signal === "SIGPWR") {
      this.isForGood = this.canBeSpared();
      if (!this.isForGood)
        this.#log.info("too few other machines could take this node's copies: stopping as for a restart");
    }
    this.request();
    this.#resolveSignalled();
  }

  /**
   * Calls `end` if a node with a data directory has not stopped in time after a signal. Disk operations cannot be cancelled, so a
   * stalled disk would keep the process forever. The next start recovers as after a crash. A node that {@link waitsForMajority}
   * gets its time after that wait, so its events must go to {@link follow}.
   */
  limitStop(options: Partial<NodeOptions>, end: () => void = killProcess): void {
    const { dataDir, backupTo, drainTimeoutMs, leaveOnStop } = { ...DEFAULT_NODE_OPTIONS, ...options };
    if (dataDir === null) return;
    const begun = this.signalled.then(() => (waitsForMajority(options) ? this.#begun : undefined));
    void begun.then(() => {
      // A node that leaves may have to hand over last copies beyond its timeout, and its disk may never return.
      const drainMs = drainTimeoutMs + (leaveOnStop || this.isForGood ? DRAIN_OVERTIME_MS_MAX : 0);
      const limitMs = drainMs + (backupTo === "" ? 0 : FINAL_BACKUP_MS) + CLOSE_MS;
      setTimeout(() => {
        this.#log.error(
          `not stopped after ${limitMs / 1_000} s, the disk may be stalled: ending the process`,
        );
        end();
      }, limitMs);
    });
  }

  /** In a worker, treats the parent's stop command like a signal. */
  takeOrder(isForGood = false): void {
    this.isForGood ||= isForGood;
    this.#resolveSignalled();
  }

  request(): void {
    this.#resolve();
  }

  /** Exits without a graceful stop when the parent process exits, because nothing supervises this process any more. */
  watchParent(): void {
    if (!process.connected) {
      this.#log.warn("--exit-with-parent has no effect: this process was not started over an IPC channel");
      return;
    }
    process.on("disconnect", () => {
      this.#log.warn("the parent process exited: exiting immediately");
      process.exit(1);
    });
  }
}

/** Whether a stop may begin with a wait that has no time limit. That wait ends with the event `stopping` or `leaving`. */
export function waitsForMajority({ keepMajority, dataDir, leaveOnStop }: Partial<NodeOptions>): boolean {
  return keepMajority === true && dataDir != null && leaveOnStop !== true;
}

/** Sends SIGKILL, as `process.exit` waits for threads blocked on the disk. A container's process 1 ignores it, and needs `process.exit`. */
function killProcess(): never {
  process.kill(process.pid, "SIGKILL");
  process.exit(1);
}
