/** `crema import` as a process that ends with its test. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { onTestFinished } from "vitest";
import type { NodeProcess } from "../integration/node-process.ts";
import { packageProgram } from "../integration/package-program.ts";
import { waitUntil } from "../integration/wait-until.ts";

const PROGRAM = packageProgram(fileURLToPath(new URL("../../", import.meta.url)), "crema");

export class Importer {
  readonly child: ChildProcess;
  /** Standard output and standard error. */
  output = "";
  readonly ended: Promise<{ readonly code: number | null; readonly output: string }>;
  #hasEnded = false;

  constructor(node: NodeProcess | null, argv: readonly string[], environment: Record<string, string> = {}) {
    const http = node === null ? [] : ["--http", node.ready.http];
    this.child = spawn(process.execPath, [PROGRAM, "import", ...argv, ...http], {
      env: { ...process.env, ...environment },
    });
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on("data", (text) => {
        this.output += text;
      });
    this.ended = once(this.child, "close").then(([code]) => {
      this.#hasEnded = true;
      return { code, output: this.output };
    });
    onTestFinished(() => this.kill());
  }

  /** Waits for `probe`, and fails at once if the importer ends. */
  async until(claim: string, probe: () => Promise<boolean> | boolean, limitMs = 60_000): Promise<void> {
    await waitUntil(claim, limitMs, async () => (this.#hasEnded || (await probe()) ? true : null));
    if (this.#hasEnded) throw new Error(`the importer ended before ${claim}:\n${this.output}`);
  }

  untilFollowing(primaries = 1, limitMs = 60_000): Promise<void> {
    return this.until(
      "the copy is complete",
      () => this.output.split("following its writes").length > primaries,
      limitMs,
    );
  }

  async kill(): Promise<void> {
    this.child.kill("SIGKILL");
    await this.ended;
  }
}

export function runImport(node: NodeProcess | null, ...argv: readonly string[]): Importer["ended"] {
  return new Importer(node, argv).ended;
}
