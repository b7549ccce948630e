/** `crema config ...`: the configuration values that belong to the cluster. */

import { labelsOf } from "../../src/control/status/node-labels.ts";
import { Glob } from "../../src/foundation/base/glob.ts";
import type { ConfigValue, SettingsChange } from "../../src/index.ts";
import { CommandFailed } from "../command-failed.ts";
import { didYouMean } from "../nearest-name.ts";
import { UsageError } from "../usage-error.ts";
import { AnswerRefused } from "./answer-refused.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { type CommandArguments, type CommandContext, JSON_FLAG, type OperatorCommand } from "./command.ts";
import { writeOutcome } from "./outcome.ts";

export const configGetCommand: OperatorCommand = {
  name: "config get",
  usage: "[pattern]",
  meaning: "show parameters, and where each value comes from",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const { pattern = "*" } = given.positional;
    const glob = new Glob(pattern.toLowerCase());
    const all = await context.cluster.read<readonly ConfigValue[]>("/config");
    const values = all.filter(({ name }) => glob.matches(name));
    if (values.length === 0)
      throw new CommandFailed(
        `no parameter matches '${pattern}'${didYouMean(
          pattern,
          all.map(({ name }) => name),
        )}`,
      );
    const nameWidth = Math.max(...values.map(({ name }) => name.length));
    const valueWidth = Math.max(...values.map(({ value }) => shown(value).length));
    const lines = values.map(
      (each) =>
        `${each.name.padEnd(nameWidth)}  ${shown(each.value).padEnd(valueWidth)}  ${sourceOf(each)}${each.overriddenFlag === undefined ? "" : `; overrides ${each.overriddenFlag}`}`,
    );
    const warnings = await overrideWarnings(
      values.map(({ name }) => name),
      context.cluster,
    );
    writeOutcome(given, context, values, [...lines, ...warnings].join("\n"));
    return 0;
  },
};

export const configSetCommand: OperatorCommand = {
  name: "config set",
  usage: "<name> <value> [more..]",
  meaning: "set parameters on all current and future nodes",
  takesDashedWords: true,
  flags: [JSON_FLAG],
  examples: [
    ["$0 config set maxmemory 2gb maxmemory-policy allkeys-lru", "make every node a cache of 2 GiB"],
  ],
  async run(given, context) {
    const { name = "", value = "" } = given.positional;
    const words = [name, value, ...given.list];
    if (words.length % 2 !== 0) throw new UsageError(`config set needs a value for '${words.at(-1)}'`);
    const pairs = words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1] ?? ""] as const] : []));
    return change(given, context, Object.fromEntries(pairs));
  },
};

export const configUnsetCommand: OperatorCommand = {
  name: "config unset",
  usage: "<names..>",
  meaning: "remove parameters from the cluster; each node returns to its own value",
  flags: [JSON_FLAG],
  examples: [],
  run: (given, context) => change(given, context, Object.fromEntries(given.list.map((name) => [name, null]))),
};

export async function changeText({ unconfirmed }: SettingsChange, cluster: ClusterHttp): Promise<string> {
  if (unconfirmed.length === 0) return "OK";
  return `OK; not confirmed by ${await nodesText(unconfirmed, cluster)}, where it applies once the node is reachable`;
}

/** Returns the names of `nodes`, or their ids if the user may not read the status. */
export async function nodesText(nodes: readonly string[], cluster: ClusterHttp): Promise<string> {
  try {
    return labelsOf(await cluster.status()).all(nodes);
  } catch (error) {
    if (error instanceof AnswerRefused) return nodes.join(" ");
    throw error;
  }
}

async function change(
  given: CommandArguments,
  context: CommandContext,
  values: Readonly<Record<string, string | null>>,
): Promise<number> {
  const result = await context.cluster.post<SettingsChange>("/config", values);
  const warnings = await overrideWarnings(Object.keys(values), context.cluster);
  writeOutcome(given, context, result, [await changeText(result, context.cluster), ...warnings].join("\n"));
  return 0;
}

/** The flags of all members that the parameters `names` override. None if the user may not read the status. */
async function overrideWarnings(names: readonly string[], cluster: ClusterHttp): Promise<readonly string[]> {
  try {
    const status = await cluster.status();
    const labels = labelsOf(status);
    return status.problemList
      .filter(
        ({ kind, text }) =>
          kind === "flag-overridden" && names.some((name) => text.includes(` ${name.toLowerCase()} is `)),
      )
      .map(({ text }) => `warning: ${labels.within(text).message}`);
  } catch (error) {
    if (error instanceof AnswerRefused) return [];
    throw error;
  }
}

function shown(value: string): string {
  return value === "" ? '""' : value;
}

function sourceOf({ value, clusterValue, origin }: ConfigValue): string {
  if (clusterValue === null)
    return origin?.startsWith("--") === true ? `node; flag ${origin}` : (origin ?? "node");
  return clusterValue === value ? "cluster" : `node; the cluster has ${shown(clusterValue)}`;
}
