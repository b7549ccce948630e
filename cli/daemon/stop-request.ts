import type { Logger } from "./log.ts";

export const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP"] as const;

/** Tells once that the node shall stop; a second signal ends the process at once. */
export class StopRequest {
  readonly requested: Promise<void>;
  /** Resolves at the first signal, also if a stop was requested earlier. */
  readonly signalled: Promise<void>;
  readonly #log: Logger;
  #resolve: () => void = () => {};
  #resolveSignalled: () => void = () => {};
  #signal: NodeJS.Signals | null = null;

  constructor(log: Logger) {
    this.#log = log;
    this.requested = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.signalled = new Promise((resolve) => {
      this.#resolveSignalled = resolve;
    });
  }

  get isSignalled(): boolean {
    return this.#signal !== null;
  }

  /** Includes SIGHUP, so that closing the terminal stops the node. */
  watchSignals(): void {
    for (const signal of STOP_SIGNALS) process.on(signal, () => this.#take(signal));
  }

  #take(signal: NodeJS.Signals): void {
    // A terminal that closes may say so more than once, and be followed by the shell's own word.
    if (this.#signal !== null && signal === "SIGHUP") return;
    if (this.#signal !== null && this.#signal !== "SIGHUP") {
      this.#log.warn(`${signal} received again: exiting immediately`);
      process.exit(1);
    }
    const isFirst = this.#signal === null;
    this.#signal = signal;
    if (!isFirst) return;
    this.#log.info(`${signal} received: shutting down gracefully; a second signal exits immediately`);
    this.request();
    this.#resolveSignalled();
  }

  request(): void {
    this.#resolve();
  }

  /** Nobody is left who could look after this process: no time for manners. */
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
