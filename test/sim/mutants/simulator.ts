/**
 * The product and the simulator in a child process, with edited files substituted as the bundler loads the sources. Nothing is
 * copied or type-checked, so this takes about a second.
 */
import { type ChildProcess, fork } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { relative, resolve } from "node:path";
import { build } from "rolldown";
import type { WorldOptions } from "./worlds.ts";

/** Inside `node_modules`, so that a bundle finds the packages that it imports. */
const BUNDLES = "node_modules/.cache/crema-mutants/bundles";
/** A run that takes longer hangs: no run that ends takes a tenth of it. */
const RUN_LIMIT_MS = 180_000;
const WATCHDOG_INTERVAL_MS = 5_000;
const STDERR_CHARACTERS_MAX = 4_000;

/** A scenario, or random faults under `options`. */
export interface Run {
  readonly scenario?: string | undefined;
  readonly options: WorldOptions;
  readonly seed: number;
}

export interface Finding {
  readonly checker: string;
  readonly message: string;
}

/** Executes one run at a time. The process starts with the first run, and again after it has ended or hung. */
export class Simulator {
  readonly #edited: ReadonlyMap<string, string>;
  readonly #flags: readonly string[];
  readonly #file = resolve(BUNDLES, `${randomUUID()}.mjs`);
  #process: { readonly child: ChildProcess; readonly ended: Promise<string> } | null = null;

  /** `edited` has the texts that replace source files, and `flags` are passed to Node.js. */
  constructor(edited: ReadonlyMap<string, string>, flags: readonly string[]) {
    this.#edited = edited;
    this.#flags = flags;
  }

  /** Rejects if the process ends or hangs. `mutant` selects one of the mutants in edited files that come from `schemataOf`. */
  async execute(run: Run, mutant?: string): Promise<Finding | null> {
    if (this.#process === null) {
      await bundle(this.#edited, this.#file);
      const child = fork(this.#file, {
        execArgv: [...this.#flags],
        stdio: ["ignore", "ignore", "pipe", "ipc"],
      });
      this.#process = { child, ended: endOf(child) };
    }
    const { child, ended } = this.#process;
    const startedAtMs = ownTimeMs(child);
    const watchdog = setInterval(() => {
      if (ownTimeMs(child) - startedAtMs > RUN_LIMIT_MS) child.kill("SIGKILL");
    }, WATCHDOG_INTERVAL_MS);
    // A failure to send means that the process has ended, which `ended` reports with its output.
    child.send({ ...run, mutant }, () => {});
    const response = await Promise.race([once(child, "message"), ended]);
    clearInterval(watchdog);
    if (typeof response !== "string") return response[0].finding;
    this.#process = null;
    throw new Error(`the simulator ended in seed ${run.seed}: ${response}`);
  }

  async close(): Promise<void> {
    this.#process?.child.kill("SIGKILL");
    await this.#process?.ended;
    await rm(this.#file, { force: true });
  }
}

/** A clock that stands still while `child` waits for a processor, as it does for minutes in CI. Only Linux reports those waits. */
function ownTimeMs({ pid }: ChildProcess): number {
  const path = `/proc/${pid}/schedstat`;
  const waitedNs = existsSync(path) ? Number(readFileSync(path, "utf8").split(" ")[1]) : 0;
  return performance.now() - waitedNs / 1e6;
}

async function bundle(edited: ReadonlyMap<string, string>, file: string): Promise<void> {
  const unloaded = new Set(edited.keys());
  const load = (id: string): string | undefined => {
    const path = relative(".", id);
    unloaded.delete(path);
    return edited.get(path);
  };
  await build({
    platform: "node",
    input: "test/sim/mutants/run-server.ts",
    treeshake: { moduleSideEffects: false },
    external: /^[^./]/,
    // Without the filter, the bundler would call into JavaScript for each of a thousand files.
    plugins: [
      { name: "mutant", load: { filter: { id: [...unloaded].map((path) => resolve(path)) }, handler: load } },
    ],
    output: { file, format: "esm", comments: false, codeSplitting: false },
  });
  if (unloaded.size > 0) throw new Error(`the simulator does not load ${[...unloaded].join(", ")}`);
}

/** Resolves with the reason once `child` has ended. */
async function endOf(child: ChildProcess): Promise<string> {
  let errors = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    errors = (errors + text).slice(-STDERR_CHARACTERS_MAX);
  });
  const [code, signal] = await once(child, "close");
  return `${signal ?? `exit code ${code}`}\n${errors}`;
}
