/**
 * One real `crema-node` process under test: the installed program on ephemeral ports.
 * Everything a test learns from it comes from its ready line, its HTTP door and its exit code.
 */
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterStatus, NodeEvent } from "../../src/index.ts";
import { ROOT } from "../architecture/imports.ts";
import { DaemonProcess, inheritedEnvironment } from "../support/server-process.ts";
import { SHORT_LIFE } from "../support/short-life.ts";
import { slowdown } from "../support/slowdown.ts";
import { runtimeOfRelease } from "../upgrade/releases.ts";
import { LONG } from "./chaos/figures.ts";
import { executableCommand, packageProgram } from "./package-program.ts";

/** Flags every node under test gets unless the test names them itself. */
const DEFAULT_FLAGS: Readonly<Record<string, string>> = {
  // Enough for every node to lead some, and a quarter of the work that it is to start a fleet with as many as usual.
  shards: "4",
  port: "0",
  "resp-port": "0",
  "http-port": "0",
  "log-format": "json",
  "log-level": "debug",
};

export class NodeProcess extends DaemonProcess {
  /** What happened so far, as the node's `/events` told it; filled once {@link followEvents} was called. */
  readonly events: NodeEvent[] = [];
  /** What is said to its HTTP door about who asks. */
  authorization: string | null = null;

  /**
   * Starts the process; `flags` are added to the defaults, an empty value removes one. `via`: a command that runs the rest
   * of its arguments in its own place, as `ip netns exec` and `env` do. `folder`: the package whose program it is.
   */
  constructor(
    label: string,
    flags: Readonly<Record<string, string>>,
    extra: readonly string[] = [],
    via: readonly string[] = [],
    folder: string = ROOT,
  ) {
    const all = Object.entries({ ...DEFAULT_FLAGS, ...flags }).filter(([, value]) => value !== "");
    // Tests of passwords need no secret, unless that is their subject.
    const hasPassword = /acl-file|password-file|CREMA_PASSWORD=/.test([...all.flat(), ...via].join(" "));
    const isInsecure = hasPassword && !("secret-file" in flags) && !("replica-of" in flags);
    const command = [
      ...via,
      // The executable preloads no module.
      ...((via.join().includes("--import") ? null : executableCommand(folder, "crema-node")) ?? [
        ...(runtimeOfRelease(folder) ?? [process.execPath, ...(LONG ? [] : SHORT_LIFE)]),
        packageProgram(folder, "crema-node"),
      ]),
      ...all.flatMap(([name, value]) => [`--${name}`, value]),
      "--exit-with-parent",
      ...(isInsecure ? ["--insecure"] : []),
      ...extra,
    ];
    const env = {
      ...inheritedEnvironment(),
      // Nodes reach only loopback, and loading the machine's extra certificates would take a tenth of their start.
      NODE_EXTRA_CA_CERTS: undefined,
      // A node at a fixed address finds its state again. Every other one stands for a new machine.
      XDG_STATE_HOME: join(
        process.env.XDG_STATE_HOME ?? tmpdir(),
        (flags.port ?? "0") === "0" ? randomUUID() : (flags.host ?? "local"),
      ),
    };
    super(label, command, { env, channel: true, linesMax: Number.POSITIVE_INFINITY });
  }

  async status(): Promise<ClusterStatus> {
    const status: ClusterStatus = JSON.parse(await this.httpText("/status"));
    return status;
  }

  async httpText(path: string): Promise<string> {
    const response = await fetch(`http://${this.ready.http}${path}`, {
      signal: AbortSignal.timeout(5_000 * slowdown()),
      headers: this.authorization === null ? {} : { authorization: this.authorization },
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} answered ${response.status}: ${text}`);
    return text;
  }

  /** Begins to collect the node's events; resolves once the stream is open. */
  async followEvents(): Promise<void> {
    const response = await fetch(`http://${this.ready.http}/events`);
    const { body } = response;
    if (body === null) throw new Error("/events has no body");
    const collect = async () => {
      let rest = "";
      const decoder = new TextDecoder();
      for await (const chunk of body) {
        const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) if (line !== "") this.events.push(JSON.parse(line));
      }
    };
    // The stream ends with the node, in order or not: both are what the test does to it.
    collect().catch(() => undefined);
  }
}
