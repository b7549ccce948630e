/** One machine of the drill: the built `crema-node` in a memory cgroup of its own, with the environment of the shipped unit. */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { ServerProcess } from "../support/server-process.ts";
import type { MemoryGroup } from "./memory-groups.ts";

const UNIT = "examples/systemd/crema-node.service";

export interface MachineOptions {
  readonly name: string;
  readonly memoryBytes: number;
  readonly group: MemoryGroup;
  /** The cluster port. The Redis and HTTP ports follow it. */
  readonly port: number;
  readonly flags: readonly string[];
  readonly dataDir: string | null;
  readonly logFile: string;
  /** Receives the long turns of the node's event loop. @see block-probe.mjs */
  readonly onTurn?: ((usedMs: number, starvedMs: number) => void) | undefined;
  readonly fail: (reason: string) => void;
}

export class Machine extends ServerProcess {
  readonly options: MachineOptions;
  readonly name: string;
  readonly memoryBytes: number;
  readonly address: string;
  readonly respPort: number;
  readonly #http: string;
  readonly #removed: Promise<void>;
  #expectedExit: 0 | "SIGKILL" | null = null;
  #snapshotBytes = 0;
  #keepsData = false;

  constructor(options: MachineOptions) {
    const { name, memoryBytes, group, port, flags, dataDir, logFile, onTurn, fail } = options;
    const probe = onTurn === undefined ? [] : ["--import", "./test/drill/block-probe.mjs"];
    const command = [
      ...[process.execPath, ...probe, "lib/crema-node.js", ...flags, "--name", name, "--machine", name],
      ...["--port", `${port}`, "--resp-port", `${port + 1}`, "--http-port", `${port + 2}`],
      ...(dataDir === null ? [] : ["--data-dir", dataDir]),
    ];
    let hasLoaded = false;
    const onLine = (line: string): void => {
      // The turns before the first event only load the program, while no other node relies on it.
      hasLoaded ||= line.includes('"event":');
      const [, usedMs, starvedMs] = /^turn: (\d+) ms used, (\d+) ms starved/.exec(line) ?? [];
      if (hasLoaded && usedMs !== undefined) onTurn?.(Number(usedMs), Number(starvedMs));
    };
    super(name, ["sh", ...group.shellArguments(command)], { env: unitEnvironment(), logFile, onLine });
    this.options = options;
    this.name = name;
    this.memoryBytes = memoryBytes;
    this.address = `127.0.0.1:${port}`;
    this.respPort = port + 1;
    this.#http = `127.0.0.1:${port + 2}`;
    this.#removed = this.exited.then(async ({ code, signal }) => {
      if (group.hasKilled()) fail(`${name} was killed for memory at ${memoryBytes / 2 ** 20} MiB`);
      else if ((signal ?? code) !== this.#expectedExit) fail(`${name} exited with ${signal ?? code}`);
      if (dataDir !== null && !this.#keepsData) await rm(dataDir, { recursive: true, force: true });
      group.remove();
    });
  }

  /** Returns the body of a response. Rejects with the node's reason unless the status is 200. */
  async get(path: string, signal = AbortSignal.timeout(15_000)): Promise<string> {
    const response = await fetch(`http://${this.#http}${path}`, { signal });
    const body = await response.text();
    if (!response.ok) throw new Error(`${path} of ${this.name}: ${body.trim()}`);
    return body;
  }

  async metric(name: string): Promise<number> {
    const value = new RegExp(`^${name} (\\S+)`, "m").exec(await this.get("/metrics"))?.[1];
    if (value === undefined) throw new Error(`${this.name} has no metric ${name}`);
    return Number(value);
  }

  /** Returns the bytes of snapshots received since the last call. */
  async takeSnapshotBytes(): Promise<number> {
    const before = this.#snapshotBytes;
    this.#snapshotBytes = await this.metric("crema_snapshot_bytes_received_total");
    // A node that rejoins under a new id counts from zero.
    return this.#snapshotBytes - (this.#snapshotBytes < before ? 0 : before);
  }

  /** Returns the peak resident memory since the last call. The cgroup's own peak would include the page cache. */
  takePeakBytes(): number {
    if (!this.isRunning) return 0;
    const folder = `/proc/${this.pid}`;
    try {
      const kibibytes = /^VmHWM:\s*(\d+)/m.exec(readFileSync(`${folder}/status`, "latin1"))?.[1];
      writeFileSync(`${folder}/clear_refs`, "5");
      return Number(kibibytes ?? 0) * 1_024;
    } catch (error) {
      // The files of an exiting process belong to root.
      if (error instanceof Error && "code" in error && error.code === "EACCES") return 0;
      throw error;
    }
  }

  /** Removes the node from its cluster with `crema leave`. */
  async leave(signal: AbortSignal): Promise<void> {
    this.#expectedExit = 0;
    await this.crema(["leave", "--wait", "5m"], signal);
  }

  /** Runs `crema` against this node. Rejects with its output unless it exits with 0. */
  async crema(args: readonly string[], signal: AbortSignal): Promise<void> {
    const command = ["lib/crema.js", ...args, "--http", this.#http];
    const env = { ...unitEnvironment(), TMPDIR: dirname(this.options.dataDir ?? this.options.logFile) };
    await promisify(execFile)(process.execPath, command, { env, signal }).catch(
      ({ message, stdout = "" }: Error & { stdout?: string }) => {
        throw new Error(`${message}${stdout}`);
      },
    );
  }

  /** Resolves when the process and its cgroup are gone, and unless `keepsData` its data directory. */
  end(signal: "SIGTERM" | "SIGKILL", keepsData = false): Promise<void> {
    this.#expectedExit = signal === "SIGTERM" ? 0 : signal;
    this.#keepsData = keepsData;
    this.signal(signal);
    return this.#removed;
  }
}

/** Returns the environment that the shipped systemd unit gives a node. */
export function unitEnvironment(): NodeJS.ProcessEnv {
  const lines = [...readFileSync(UNIT, "utf8").matchAll(/^Environment=(\w+)=(.*)$/gm)];
  return { PATH: process.env.PATH, ...Object.fromEntries(lines.map(([, name, value]) => [name, value])) };
}
