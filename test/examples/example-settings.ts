/**
 * What `crema-node` makes of the settings that an example gives it, read by the program's own rules.
 */
import { environmentName, FLAG_NAMES } from "../../cli/daemon/flags.ts";
import { type DaemonSettings, resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { DEFAULT_NODE_OPTIONS } from "../../src/foundation/config/options.ts";

/** `NAME=value` lines, as systemd's EnvironmentFile and container engines read them. */
export function readEnvironmentFile(text: string): Readonly<Record<string, string>> {
  const lines = text.split("\n").filter((line) => line.trim() !== "" && !line.startsWith("#"));
  return Object.fromEntries(
    lines.map((line) => {
      const [, name, value] = /^([A-Z_]+)=([^\s"'#]*)$/.exec(line) ?? [];
      if (name === undefined || value === undefined) throw new Error(`not a plain setting: ${line}`);
      return [name, value];
    }),
  );
}

/** What a unit of systemd adds to the command line of `crema-node`, with its credentials in `folder`. */
export function flagsInUnit(unit: string, folder: string): readonly string[] {
  const [, argv] = /^ExecStart=\S+\/crema-node (.+)$/m.exec(unit) ?? [];
  if (argv === undefined) throw new Error("the unit starts no crema-node with flags");
  return argv.replace(/\$\{CREDENTIALS_DIRECTORY\}/, folder).split(" ");
}

/**
 * The settings in `environment` and `argv`, with the defaults of the others. Throws for a CREMA_ variable that is none, and for a value that is
 * refused.
 */
export function settingsOf(
  environment: Readonly<Record<string, string>>,
  argv: readonly string[] = [],
): DaemonSettings {
  const known: readonly string[] = FLAG_NAMES.map(environmentName);
  const unknown = Object.keys(environment).filter(
    (name) => name.startsWith("CREMA_") && !known.includes(name),
  );
  if (unknown.length > 0) throw new Error(`not a setting: ${unknown.join(", ")}`);
  const settings = resolveDaemonSettings({ argv, environment, onTerminal: false });
  return { ...settings, node: { ...DEFAULT_NODE_OPTIONS, ...settings.node } };
}

/** The memory that docs/guides/deploying.md and workers.md ask for a node whose keys are often overwritten. */
export function memoryNeededBy({ node, workers }: DaemonSettings): number {
  const factor = node.dataDir ? 2.5 : 1.5;
  return factor * Number(node.maxMemoryBytes) + Number(workers) * 512 * 2 ** 20;
}
