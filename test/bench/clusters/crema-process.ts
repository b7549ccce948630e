/**
 * One real node of ours, started as a user starts it.
 */
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { ClusterStatus, RebalanceStatus } from "../../../src/index.ts";
import { DaemonProcess, type ReadyLine } from "../../support/server-process.ts";
import { waitUntil } from "../wait-until.ts";
import { COLLECTED_LINE } from "./collected-line.mjs";

const COLLECTED_WITHIN_MS = 60_000;
const ANSWERED_WITHIN_MS = 30_000;

export interface ProcessOptions {
  /** It leaves a profile of its processor time there, and its log with a line for every collection of garbage. */
  readonly profileDirectory?: string | null;
  /** Whether {@link CremaProcess.collectGarbage} can be called. */
  readonly collects?: boolean;
  /** What {@link CremaProcess.takeCounts} returns. Counting slows the node down. */
  readonly counts?: "calls" | "copies";
  /** The built checkout whose program runs. Default: this one. */
  readonly checkout?: string;
  /** The folder of the control group in which the node starts. */
  readonly controlGroup?: string;
  /** The PEM certificate of the authority that signed the node's `--server-cert`. */
  readonly serverCa?: string;
  /** Receives each line of its log. */
  readonly onLine?: (line: string) => void;
}

export class CremaProcess {
  readonly server: DaemonProcess;
  readonly #serverCa: string | undefined;
  #collections = 0;
  readonly #counts: Record<string, number>[] = [];

  /** `flags` as on its command line, without dashes. */
  constructor(
    label: string,
    flags: Readonly<Record<string, string>>,
    {
      profileDirectory = null,
      collects = false,
      counts,
      checkout = ".",
      controlGroup,
      serverCa,
      onLine,
    }: ProcessOptions = {},
  ) {
    this.#serverCa = serverCa;
    if (profileDirectory !== null) mkdirSync(profileDirectory, { recursive: true });
    const defaults = {
      ...("replica-of" in flags ? {} : { port: "0", "drain-timeout": "0" }),
      // A benchmark that names neither shards nor a preset measures the paths between many shards.
      ...(["replica-of", "preset", "seed"].some((name) => name in flags) ? {} : { shards: "16" }),
      "resp-port": "0",
      "http-port": "0",
      "log-format": "json",
    };
    const command = [
      ...(controlGroup === undefined
        ? []
        : ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', controlGroup]),
      process.execPath,
      ...(profileDirectory === null
        ? []
        : ["--cpu-prof", `--cpu-prof-dir=${profileDirectory}`, "--trace-gc"]),
      ...(collects
        ? ["--expose-gc", "--import", new URL("./collect-on-signal.mjs", import.meta.url).href]
        : []),
      ...(counts === undefined ? [] : ["--import", new URL(`./count-${counts}.ts`, import.meta.url).href]),
      join(checkout, "dist/cli/crema-node.js"),
      ...Object.entries({ ...defaults, ...flags }).flatMap(([name, value]) => [`--${name}`, value]),
      "--exit-with-parent",
    ];
    this.server = new DaemonProcess(label, command, {
      channel: true,
      logFile: profileDirectory === null ? undefined : join(profileDirectory, "node-1.log"),
      onLine: (line) => {
        onLine?.(line);
        if (line === COLLECTED_LINE) this.#collections++;
        if (line.startsWith('{"counts":')) this.#counts.push(JSON.parse(line).counts);
      },
    });
  }

  get ready(): ReadyLine {
    return this.server.ready;
  }

  get respPort(): number {
    return this.server.respPort;
  }

  untilReady(): Promise<ReadyLine> {
    return this.server.untilReady();
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.#ask("/status")) as ClusterStatus;
  }

  async rebalanceStatus(): Promise<RebalanceStatus> {
    return JSON.parse(await this.#ask("/rebalance")) as RebalanceStatus;
  }

  /** What its metrics page says now, by the full name of the sample. The reader throws for a name that is not there, unless it is given `ifAbsent`. */
  async metrics(): Promise<(name: string, ifAbsent?: number) => number> {
    const page = await this.#ask("/metrics");
    return (name, ifAbsent) => {
      const line = page.split("\n").find((candidate) => candidate.startsWith(`${name} `));
      if (line === undefined && ifAbsent !== undefined) return ifAbsent;
      if (line === undefined) throw new Error(`${this.server.label} has no metric ${name}`);
      return Number(line.slice(name.length));
    };
  }

  /** Orders something of the node; `path` with what the HTTP door takes there. */
  async order(path: string, body: Readonly<Record<string, unknown>> = {}): Promise<void> {
    await this.#ask(path, JSON.stringify(body));
  }

  /** Resolves when all garbage is collected. */
  async collectGarbage(): Promise<void> {
    const before = this.#collections;
    this.server.signal("SIGUSR2");
    await waitUntil(`${this.server.label} has collected its garbage`, COLLECTED_WITHIN_MS, () => {
      this.server.expectRunning();
      return this.#collections > before ? null : "it has not said so";
    });
  }

  /** Returns the calls of each function, or the bytes that it has copied, since the last call of this method. */
  async takeCounts(): Promise<Record<string, number>> {
    this.server.signal("SIGUSR2");
    await waitUntil(`${this.server.label} has reported its counts`, COLLECTED_WITHIN_MS, () => {
      this.server.expectRunning();
      return this.#counts.length > 0 ? null : "no report";
    });
    return this.#counts.shift();
  }

  /** Gets `path`, or posts `json` to it, and returns the body of the response. */
  async #ask(path: string, json?: string): Promise<string> {
    const ca = this.#serverCa;
    const [scheme, { request }] = ca === undefined ? ["http", http] : ["https", https];
    const sent = request(`${scheme}://${this.ready.http}${path}`, {
      ...(json === undefined ? {} : { method: "POST", headers: { "content-type": "application/json" } }),
      ca,
      signal: AbortSignal.timeout(ANSWERED_WITHIN_MS),
    });
    const [response] = await once(sent.end(json), "response");
    sent.on("error", (error) => response.destroy(error));
    const body = await text(response);
    if (response.statusCode >= 300) throw new Error(`${this.server.label}: ${path}: ${body}`);
    return body;
  }
}
