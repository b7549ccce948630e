/**
 * A web browser without a window, where Chromium is installed.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";

/** It asks nobody but for the pages that it is sent to. */
const FLAGS = [
  "--headless",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--hide-scrollbars",
  // As root it does not start otherwise.
  ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
];

export class Chromium {
  readonly #process: ChildProcess;
  readonly #profile = mkdtempSync(join(tmpdir(), "crema-chromium-"));

  /** Opens `page`. `names` lead to 127.0.0.1, and no other name leads anywhere. `isDriven`: it listens on its {@link pipes}. */
  constructor(page: string, names: readonly string[] = [], isDriven = false) {
    const own = ["127.0.0.1", "::1", "[::1]"].map((address) => `EXCLUDE ${address}`);
    const rules = [...names.map((name) => `MAP ${name} 127.0.0.1`), "MAP * ~NOTFOUND", ...own];
    this.#process = spawn(
      "chromium",
      [
        ...FLAGS,
        ...(isDriven ? ["--remote-debugging-pipe"] : []),
        `--user-data-dir=${this.#profile}`,
        `--host-resolver-rules=${rules.join(",")}`,
        page,
      ],
      // A group of its own, with all the processes that it starts.
      { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"], detached: true },
    );
  }

  /** Where it takes orders, and where it answers. */
  get pipes(): readonly [Writable, Readable] {
    const [, , , orders, answers] = this.#process.stdio;
    if (orders instanceof Writable && answers instanceof Readable) return [orders, answers];
    throw new Error("chromium was not started");
  }

  async close(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#process;
    if (pid !== undefined && exitCode === null && signalCode === null) {
      const exited = once(this.#process, "exit");
      process.kill(-pid, "SIGKILL");
      await exited;
    }
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 10 });
  }
}
