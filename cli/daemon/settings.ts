/**
 * Puts the three sources of settings together and hands the node what it understands.
 * The command line wins over the environment, the environment over the file, the file over the defaults.
 */

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { checkRestoreTime, impliedRestore } from "../../src/foundation/config/backup-options.ts";
import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";
import {
  DEFAULT_HTTP_PORT,
  DEFAULT_NODE_OPTIONS,
  DEFAULT_RESP_PORT,
  type NodeOptions,
  resolveNodeOptions,
} from "../../src/foundation/config/options.ts";
import { storeNeedsDisk } from "../../src/foundation/config/presets.ts";
import { misplacedOption, resolveReplicaOptions } from "../../src/foundation/config/replica-options.ts";
import { defaultDataDir } from "../../src/runtime/run/state-folder.ts";
import { UsageError } from "../usage-error.ts";
import { readCommandLine } from "./command-line.ts";
import { readConfigFile } from "./config-file.ts";
import type { ConfigFormat } from "./config-text.ts";
import { readEnvironment } from "./environment.ts";
import { environmentName, type FlagName, type FlagValues } from "./flags.ts";
import { withResolvedPaths } from "./setting-paths.ts";

export type LogLevel = NonNullable<FlagValues["log-level"]>;
export type LogFormat = NonNullable<FlagValues["log-format"]>;

export interface DaemonSettings {
  readonly node: Partial<NodeOptions>;
  /** The default data directory, which `node.dataDir` names if the node uses it from its start. null: the node must not use one. */
  readonly defaultDataDir: string | null;
  readonly workers: number | "auto";
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  /** Stop when the IPC channel to the starting process closes. */
  readonly exitWithParent: boolean;
  readonly warnings: readonly string[];
  /** For each setting that was given, where: on the command line, in a variable of the environment, or in a file. */
  readonly origins: ReadonlyMap<string, string>;
  /** Print the settings in this format instead of running a node. */
  readonly printFormat: ConfigFormat | null;
}

export interface SettingSources {
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether standard output is a terminal: decides the default log format. */
  readonly onTerminal: boolean;
}

/** Throws `UsageError` for whatever a person typed wrong. */
export function resolveDaemonSettings(sources: SettingSources): DaemonSettings {
  const commandLine = withResolvedPaths(readCommandLine(sources.argv), {
    base: "command-line",
    nameOf: (flag) => `--${flag}`,
  });
  const environment = readEnvironment(sources.environment);
  const variables = withResolvedPaths(environment.values, { base: "environment", nameOf: environmentName });
  const configPath = commandLine.config ?? variables.config;
  const file =
    configPath === undefined
      ? {}
      : withResolvedPaths(readConfigFile(configPath), {
          base: { folder: dirname(configPath) },
          nameOf: (flag) => `${configPath}: "${flag}"`,
        });
  const all: FlagValues = { ...file, ...variables, ...commandLine };
  // Printed settings may be saved in any folder.
  const values =
    all["print-config"] === undefined
      ? all
      : withResolvedPaths(all, { base: { folder: "." }, nameOf: String });
  const given = nodeOptions(values);
  const mayUseDefault =
    given.dataDir === undefined && given.inMemory !== true && given.replicaOf === undefined;
  const spare = mayUseDefault ? defaultDataDir(given, sources.environment) : null;
  const node = withDataDir(given, spare);
  checkAsNodeWould(node);
  const isEmpty = configPath !== undefined && Object.keys(file).length === 0;
  return {
    node,
    defaultDataDir: spare,
    workers: values.workers ?? 1,
    logLevel: values["log-level"] ?? "info",
    logFormat: values["log-format"] ?? (sources.onTerminal ? "pretty" : "json"),
    exitWithParent: values["exit-with-parent"] ?? false,
    warnings: [
      ...environment.warnings,
      ...(isEmpty ? [`the configuration file ${configPath} has no settings`] : []),
    ],
    origins: new Map([
      ...Object.keys(file).map((flag) => [flag, `file ${configPath}`] as const),
      ...Object.keys(environment.values).map((flag) => [flag, environmentName(flag as FlagName)] as const),
      ...Object.keys(commandLine).map((flag) => [flag, "command line"] as const),
    ]),
    printFormat: values["print-config"] ?? null,
  };
}

/** Adds the default data directory `spare` if the node needs one from its start, or has used it before. */
function withDataDir(given: Partial<NodeOptions>, spare: string | null): Partial<NodeOptions> {
  if (given.dataDir !== undefined) return given;
  // Nothing connects a node without a fixed port and without seeds to an earlier one.
  const mayResume = given.port !== 0 || given.seeds !== undefined;
  if (spare !== null && (storeNeedsDisk(given) || (mayResume && existsSync(spare))))
    return { ...given, dataDir: spare };
  if (storeNeedsDisk(given))
    throw new UsageError("--preset store needs --data-dir, because this user has no home directory");
  for (const [name, { flag, group }] of Object.entries(NODE_OPTIONS))
    if (group === "disk" && name in given)
      throw new UsageError(`--${flag} needs --data-dir: without it this node stores nothing on disk`);
  return given;
}

/** So that `--print-config` refuses what a start would, and both exit with 2. Files that options name are read only by a start. */
function checkAsNodeWould(node: Partial<NodeOptions>): void {
  try {
    const { replicaOf } = node;
    const options =
      replicaOf === undefined ? resolveNodeOptions(node) : resolveReplicaOptions({ ...node, replicaOf });
    checkRestoreTime(options, Date.now());
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error;
    throw new UsageError(withFlagNames(error.message));
  }
}

/** Turns "option tlsCert needs" into "--tls-cert needs". */
function withFlagNames(message: string): string {
  const flags = new Map(Object.entries(NODE_OPTIONS).map(([name, { flag }]) => [name, flag]));
  return message.replace(/'[^']*'|\boptions? (\w+)|\b[a-z]+[A-Z]\w*/g, (text, named: string | undefined) => {
    const flag = flags.get(named ?? text);
    return flag == null ? text : `--${flag}`;
  });
}

function nodeOptions(values: FlagValues): Partial<NodeOptions> {
  const host = values.host ?? DEFAULT_NODE_OPTIONS.host;
  const hasSecret = values["secret-file"] !== undefined || values.secret !== undefined;
  const isReplica = values["replica-of"] !== undefined;
  // A replica has no cluster port, and checks its other ports itself.
  if (!isReplica && values.insecure !== true && !hasSecret && !isLoopback(host)) {
    throw new UsageError(
      `--host ${host} is not a loopback address, and traffic is not encrypted without ` +
        "a secret: generate one with 'crema secret > cluster.key' and pass it to every " +
        "node with --secret-file, or add --insecure if the network is trusted",
    );
  }
  if (isReplica && (values.workers ?? 1) !== 1)
    throw new UsageError("--workers does not apply to a read replica");
  const options: Record<string, unknown> = {};
  for (const [name, { flag }] of Object.entries(NODE_OPTIONS)) {
    if (flag === null || values[flag] === undefined) continue;
    options[name] = values[flag];
  }
  const misplaced = misplacedOption(options, isReplica);
  if (misplaced !== undefined) {
    const why = isReplica ? "does not apply to a read replica" : "needs --replica-of";
    throw new UsageError(`--${NODE_OPTIONS[misplaced].flag} ${why}`);
  }
  if (values["trust-seed-provider"] === true && values["auto-recover"] === undefined)
    throw new UsageError("--trust-seed-provider needs --auto-recover, which sets its period");
  const { shardsMin, shardsMax } = { ...DEFAULT_NODE_OPTIONS, ...(options as Partial<NodeOptions>) };
  if (shardsMin > shardsMax)
    throw new UsageError(`--shards-min ${shardsMin} exceeds --shards-max ${shardsMax}`);
  if (values["sentinel-port"] !== undefined && values["no-resp"] === true)
    throw new UsageError("--no-resp conflicts with --sentinel-port, which sends clients to the Redis port");
  return {
    // A drain must end before the machine does, so the daemon limits transfers only by the latency that they cause.
    ...(isReplica ? {} : { snapshotBytesPerSecondMax: 0 }),
    ...options,
    ...impliedRestore(options),
    respPort: doorPort(values, "no-resp", "resp-port", DEFAULT_RESP_PORT),
    httpPort: doorPort(values, "no-http", "http-port", DEFAULT_HTTP_PORT),
  };
}

function doorPort(
  values: FlagValues,
  closed: "no-resp" | "no-http",
  port: "resp-port" | "http-port",
  defaultPort: number,
): number | null {
  const chosen = values[port];
  if (values[closed] !== true) return chosen ?? defaultPort;
  if (chosen !== undefined) throw new UsageError(`--${closed} conflicts with --${port} ${chosen}`);
  return null;
}

/** Whether `host` can be reached from this machine only. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}
