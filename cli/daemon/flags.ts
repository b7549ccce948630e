/**
 * Every setting of `crema-node`: the options of a node that can be set from outside, and what concerns the process alone.
 * The command line, the environment and the configuration file all read this table: setting `resp-port` is `--resp-port`,
 * `CREMA_RESP_PORT` and the field "resp-port".
 */
import { WORKERS_MAX } from "../../src/foundation/base/limits.ts";
import type {
  OptionDescription,
  OptionGroup,
  OptionValue,
} from "../../src/foundation/config/option-kinds.ts";
import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";
import { DEFAULT_HTTP_PORT, DEFAULT_RESP_PORT } from "../../src/foundation/config/options.ts";
import { choiceFlag, countFlag, type Flag, flagOfOption, formatFlag, switchFlag, textFlag } from "./flag.ts";

const PROCESS_FLAGS = Object.freeze({
  "no-resp": switchFlag({ meaning: "disable the Redis port" }),
  "no-http": switchFlag({ meaning: "disable the HTTP port" }),
  workers: countFlag(WORKERS_MAX, {
    meaning: "processes behind the same ports; auto = one per core",
    defaultText: "1",
  }),
  config: textFlag(4_096, {
    meaning: "JSON, TOML or YAML file with any of these settings",
    placeholder: "file",
  }),
  "print-config": formatFlag({
    meaning: "print the effective settings as json (default), toml or yaml, and exit",
  }),
  "log-level": choiceFlag(["trace", "debug", "info", "warn", "error", "fatal", "silent"], {
    placeholder: "level",
    meaning: "minimum level: trace, debug, info, warn, error, fatal, silent",
    defaultText: "info",
  }),
  "log-format": choiceFlag(["pretty", "json"], {
    meaning: "format of log lines",
    defaultText: "pretty on a terminal, otherwise json",
  }),
  "exit-with-parent": switchFlag({
    meaning: "exit when the parent process exits (needs an IPC channel)",
  }),
});

type NodeFlagValues = {
  readonly [Name in keyof typeof NODE_OPTIONS as Exclude<
    (typeof NODE_OPTIONS)[Name]["flag"],
    null
  >]?: NonNullable<OptionValue<(typeof NODE_OPTIONS)[Name]>>;
};

/** What was set, by whichever way; absent = not set. */
export type FlagValues = NodeFlagValues & {
  readonly [Name in keyof typeof PROCESS_FLAGS]?: (typeof PROCESS_FLAGS)[Name] extends Flag<infer Value>
    ? Value
    : never;
};

export type FlagName = keyof FlagValues;

export interface FlagGroup {
  readonly title: string;
  readonly flags: readonly FlagName[];
}

/** Every flag, in the order in which people read about them. */
export const FLAG_GROUPS: readonly FlagGroup[] = Object.freeze([
  { title: "Discovery", flags: nodeFlags("finding") },
  { title: "Addresses", flags: [...nodeFlags("listening"), "no-resp", "no-http"] },
  { title: "Security", flags: nodeFlags("security") },
  { title: "Cluster", flags: nodeFlags("cluster") },
  { title: "Read replica", flags: nodeFlags("replica") },
  { title: "Storage", flags: nodeFlags("disk") },
  { title: "Backups", flags: nodeFlags("backup") },
  { title: "Limits", flags: nodeFlags("holding") },
  {
    title: "Process",
    flags: [
      "workers",
      ...nodeFlags("process"),
      "config",
      "print-config",
      "log-level",
      "log-format",
      "exit-with-parent",
    ],
  },
]);

/** What only a command line or an environment can say. */
const NOT_IN_FILES: ReadonlySet<string> = new Set(["config", "print-config"]);

export const FLAG_NAMES: readonly FlagName[] = Object.freeze(FLAG_GROUPS.flatMap(({ flags }) => flags));

/** What a configuration file may set. */
export const FILE_FLAGS: readonly FlagName[] = FLAG_NAMES.filter((name) => !NOT_IN_FILES.has(name));

export const FLAGS: Readonly<Record<FlagName, Flag<unknown>>> = Object.freeze({
  ...nodeFlagTable(),
  ...PROCESS_FLAGS,
});

/** What no command line takes, for all on the machine can read it. */
export const SECRET_FLAGS: ReadonlySet<string> = new Set(
  Object.values(NODE_OPTIONS).flatMap((spec) =>
    "isSecret" in spec && spec.isSecret && spec.flag !== null ? [spec.flag] : [],
  ),
);

/** How the help text and the reference page call a setting. */
export function shownName(flag: FlagName): string {
  const { placeholder } = FLAGS[flag];
  const name = SECRET_FLAGS.has(flag) ? environmentName(flag) : `--${flag}`;
  return placeholder === null ? name : `${name} ${placeholder}`;
}

/** `resp-port` in the environment: `CREMA_RESP_PORT`. */
export function environmentName(flag: FlagName): string {
  return `CREMA_${flag.toUpperCase().replaceAll("-", "_")}`;
}

/** Reads the texts of one setting. */
export function readFlag(name: FlagName, texts: readonly string[], origin: string): FlagValues {
  return { [name]: FLAGS[name].read(texts, origin) };
}

function nodeFlags(group: OptionGroup): readonly FlagName[] {
  return Object.values(NODE_OPTIONS).flatMap((spec) =>
    spec.flag !== null && spec.group === group ? [spec.flag] : [],
  );
}

function nodeFlagTable(): Readonly<Record<keyof NodeFlagValues, Flag<unknown>>> {
  const ports = new Map<OptionDescription, string>([
    [NODE_OPTIONS.snapshotBytesPerSecondMax, "0"],
    [NODE_OPTIONS.respPort, String(DEFAULT_RESP_PORT)],
    [NODE_OPTIONS.httpPort, String(DEFAULT_HTTP_PORT)],
  ]);
  return Object.fromEntries(
    Object.values(NODE_OPTIONS)
      .filter(({ flag }) => flag !== null)
      .map((spec) => [spec.flag, flagOfOption(spec, ports.get(spec))]),
  );
}
