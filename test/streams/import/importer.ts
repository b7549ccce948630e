/** `crema import` as a process that ends with its test, or as a call. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished } from "vitest";
import { CommandFailed } from "../../../cli/command-failed.ts";
import { ClusterHttp } from "../../../cli/operator/cluster-http.ts";
import { readCommandLine } from "../../../cli/operator/command-line.ts";
import { httpAddresses } from "../../../cli/operator/http-addresses.ts";
import type { NodeProcess } from "../../integration/node-process.ts";
import { packageProgram } from "../../integration/package-program.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { SHORT_LIFE } from "../../support/short-life.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

export class Importer {
  readonly child: ChildProcess;
  /** Standard output and standard error. */
  output = "";
  readonly ended: Promise<{ readonly code: number | null; readonly output: string }>;
  #hasEnded = false;

  constructor(
    node: NodeProcess | null,
    argv: readonly string[],
    environment: Record<string, string> = {},
    folder = ROOT,
  ) {
    const http = node === null ? [] : ["--http", node.ready.http];
    this.child = spawn(
      process.execPath,
      [...SHORT_LIFE, packageProgram(folder, "crema"), "import", ...argv, ...http],
      {
        env: { ...process.env, ...environment },
      },
    );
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

/** Runs the command in this process, which costs a fraction of starting the program. */
export async function runImport(node: NodeProcess | null, ...argv: readonly string[]): Importer["ended"] {
  const { command, given } = await readCommandLine(["import", ...argv]);
  const cluster = node && new ClusterHttp(httpAddresses(node.ready.http, undefined));
  let output = "";
  const write = (text: string): void => {
    output += text;
  };
  try {
    const code = await command.run(given, { cluster, stdout: { write } });
    return { code, output };
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    return { code: 1, output: output + error.message };
  }
}

export const success = (text: string) => ({ code: 0, output: expect.stringContaining(text) });
export const failure = (text: string) => ({ code: 1, output: expect.stringContaining(text) });
export const VERIFIED = success(": no difference\n");
