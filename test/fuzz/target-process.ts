/** Runs the seeds of one target in a child process, so that a crash, heap exhaustion or a hang is a finding like any other. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { Target } from "./target.ts";

const HEAP_MB = 256;
const HANG_MS = 120_000;
const OUTPUT_CHARACTERS_MAX = 4_000;
const HAS_PROCESS_GROUPS = process.platform !== "win32";

export class TargetProcess {
  readonly #folder: string;
  readonly #target: Pick<Target, "name" | "heapMb">;
  readonly #hangMs: number;
  #child: ChildProcess | null = null;
  #output = "";

  /** `folder` holds the target. A seed that takes longer than `hangMs` is a hang. */
  constructor(folder: string, target: Pick<Target, "name" | "heapMb">, hangMs = HANG_MS) {
    this.#folder = folder;
    this.#target = target;
    this.#hangMs = hangMs;
  }

  /** Returns the finding, or null. After a crash or a hang, the next seed gets a new process. */
  async run(seed: number): Promise<string | null> {
    let child = this.#child;
    if (child === null || !child.connected) {
      this.kill();
      child = this.#start();
      const failure = await this.#answer(child, HANG_MS);
      if (failure !== null) throw new Error(`target ${this.#target.name} does not start: ${failure}`);
    }
    child.send(seed);
    return this.#answer(child, this.#hangMs);
  }

  /** Lets the target release its resources, then ends the process. */
  async close(): Promise<void> {
    const child = this.#child;
    if (child?.connected) {
      const timer = setTimeout(() => this.kill(), this.#hangMs);
      const exit = once(child, "exit");
      child.disconnect();
      await exit;
      clearTimeout(timer);
    }
    this.kill();
  }

  /** Ends the child at once, together with the processes that it has started. */
  kill(): void {
    const pid = this.#child?.pid;
    this.#child = null;
    if (pid === undefined) return;
    try {
      process.kill(HAS_PROCESS_GROUPS ? -pid : pid, "SIGKILL");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  #start(): ChildProcess {
    const { name, heapMb = HEAP_MB } = this.#target;
    const child = fork(join(this.#folder, "../child.ts"), [this.#folder, name], {
      execArgv: [`--max-old-space-size=${heapMb}`, "--expose-gc"],
      stdio: ["ignore", "inherit", "pipe", "ipc"],
      detached: HAS_PROCESS_GROUPS,
    });
    this.#output = "";
    child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_MAX);
    });
    this.#child = child;
    return child;
  }

  #answer(child: ChildProcess, timeoutMs: number): Promise<string | null> {
    return new Promise((resolve) => {
      const settle = (finding: string | null): void => {
        clearTimeout(timer);
        child.off("message", onMessage).off("exit", onExit).off("close", onClose);
        resolve(finding);
      };
      const onMessage = ({ finding }: { finding: string | null }): void => settle(finding);
      // Processes that the child has left behind would keep its error stream open.
      const onExit = (): void => this.kill();
      const onClose = (code: number | null, signal: string | null): void => {
        const kind = this.#output.includes("heap out of memory") ? "heap exhausted" : "crash";
        settle(`${kind}: the process ended with ${signal ?? `code ${code}`}\n${this.#output}`);
      };
      const timer = setTimeout(() => {
        settle(`hang: no response within ${timeoutMs} ms`);
        this.kill();
      }, timeoutMs);
      child.on("message", onMessage).on("exit", onExit).on("close", onClose);
    });
  }
}
