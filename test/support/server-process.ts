/**
 * The launcher of servers for tests, benchmarks and the drill. It starts a program, collects its output and stops it.
 * Servers that still run are killed when this process exits. Vitest must not be imported here, because the benchmarks run without it.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { waitUntil } from "../integration/wait-until.ts";

const READY_WITHIN_MS = 30_000;
const STOPPED_WITHIN_MS = 5_000;

export interface ServerOptions {
  /** Default: {@link inheritedEnvironment}. */
  readonly env?: NodeJS.ProcessEnv;
  /** Whether the program gets an IPC channel, which `--exit-with-parent` needs. */
  readonly channel?: boolean;
  /** The number of recent lines that `lines` holds. Default: 200. */
  readonly linesMax?: number;
  /** The file to which all output is appended. */
  readonly logFile?: string;
  readonly onLine?: (line: string) => void;
}

export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** The fields of the log line "crema-node ready". */
export interface ReadyLine {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly cluster: string;
  readonly resp: string;
  readonly http: string;
  readonly sentinel?: string;
}

const living = new Set<ChildProcess>();
process.once("exit", () => {
  for (const child of living) child.kill("SIGKILL");
});

/** Returns the environment of this process without the variables that configure a server. */
export function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(CREMA|ETCD)_/.test(name)));
}

export class ServerProcess {
  readonly label: string;
  readonly child: ChildProcess;
  /** The lines of standard output and standard error, in the order of their arrival. */
  readonly lines: string[] = [];
  /** Resolves when the process has ended and all its output has been read. */
  readonly exited: Promise<ExitStatus>;
  exit: ExitStatus | null = null;

  constructor(label: string, [program, ...argv]: readonly string[], options: ServerOptions = {}) {
    const { env = inheritedEnvironment(), channel = false, linesMax = 200, logFile, onLine } = options;
    this.label = label;
    this.child = spawn(program, argv, { env, stdio: ["ignore", "pipe", "pipe", channel ? "ipc" : "ignore"] });
    living.add(this.child);
    const outputs = [this.child.stdout, this.child.stderr].map((input) =>
      createInterface({ input }).on("line", (line) => {
        if (this.lines.push(line) > linesMax) this.lines.shift();
        if (logFile !== undefined) appendFileSync(logFile, `${line}\n`);
        onLine?.(line);
      }),
    );
    this.exited = this.#untilExit(outputs.map((output) => once(output, "close")));
  }

  get pid(): number {
    if (this.child.pid === undefined) throw new Error(`${this.label} was not started`);
    return this.child.pid;
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Throws with the last lines of output if the process has ended. */
  expectRunning(): void {
    if (this.exit !== null)
      throw new Error(`${this.label} ended: ${JSON.stringify(this.exit)}\n${this.tail()}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Sends SIGTERM, and waits without a limit. */
  terminate(): Promise<ExitStatus> {
    this.signal("SIGTERM");
    return this.exited;
  }

  /** Sends SIGTERM, and SIGKILL if the process still runs after five seconds. */
  async stop(): Promise<void> {
    const killer = setTimeout(() => this.signal("SIGKILL"), STOPPED_WITHIN_MS);
    await this.terminate();
    clearTimeout(killer);
  }

  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.exited;
  }

  tail(count = 15): string {
    return this.lines
      .slice(-count)
      .map((line) => `  ${this.label}: ${line}`)
      .join("\n");
  }

  async #untilExit(allRead: readonly Promise<unknown>[]): Promise<ExitStatus> {
    // A program that cannot be started emits "error" instead of "exit".
    await once(this.child, "exit").catch((error) => this.lines.push(error.message));
    living.delete(this.child);
    await Promise.all(allRead);
    this.exit = { code: this.child.exitCode, signal: this.child.signalCode };
    return this.exit;
  }
}

/** A `crema-node` process. Its readiness and addresses are known only if it logs JSON. */
export class DaemonProcess extends ServerProcess {
  #ready: ReadyLine | null = null;

  constructor(label: string, command: readonly string[], options: ServerOptions = {}) {
    const onLine = (line: string): void => {
      if (this.#ready === null && line.includes('"crema-node ready"')) this.#ready = JSON.parse(line);
      options.onLine?.(line);
    };
    super(label, command, { ...options, onLine });
  }

  get isReady(): boolean {
    return this.#ready !== null;
  }

  /** The ready line. Throws before the node is ready. */
  get ready(): ReadyLine {
    if (this.#ready === null) throw new Error(`${this.label} is not ready`);
    return this.#ready;
  }

  get respPort(): number {
    return Number(this.ready.resp.split(":").at(-1));
  }

  /** Resolves with the ready line; rejects when the process ends first. */
  async untilReady(limitMs = READY_WITHIN_MS): Promise<ReadyLine> {
    await waitUntil(`${this.label} is ready`, limitMs, () => this.#ready ?? this.exit).catch((error) => {
      // On a busy machine, warnings about slow turns displace the lines that explain the wait.
      const lines = this.lines.filter((line) => !/"msg":"(event loop blocked|slow request)/.test(line));
      throw new Error([error.message, ...lines.slice(-40)].join("\n"));
    });
    if (this.#ready !== null) return this.#ready;
    throw new Error(`${this.label} ended before it was ready: ${JSON.stringify(this.exit)}\n${this.tail()}`);
  }
}
