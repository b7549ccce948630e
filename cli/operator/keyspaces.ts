/**
 * `crema keyspace ...`: sets up eventual keyspaces, shows them, drops them and has a node compare what it holds with the others.
 */
import type { KeyspaceStatus } from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";
import { type CommandArguments, JSON_FLAG, type OperatorCommand } from "./command.ts";
import { writeOutcome } from "./outcome.ts";

const SECOND_MS = 1_000;

export const keyspaceCreateCommand: OperatorCommand = {
  name: "keyspace create",
  usage: "<name>",
  meaning: "create or reconfigure an eventual keyspace; existing data is kept",
  flags: [
    { name: "replicas", meaning: "number of members that hold each key [default: all]", placeholder: "n" },
    { name: "zones", meaning: "store it only on members in these zones", placeholder: "a,b" },
    {
      name: "ttl",
      meaning: "expire values this many seconds after they are written",
      placeholder: "seconds",
    },
    {
      name: "storage",
      meaning: "disk also stores it in the data directories [default: disk]",
      placeholder: "memory|disk",
    },
    {
      name: "consistency",
      meaning: "level of calls without one, such as none, quorum or all [default: one-if-reachable]",
      placeholder: "level",
    },
    JSON_FLAG,
  ],
  examples: [
    ["$0 keyspace create presence --replicas 3 --ttl 60", "keep each key on three members for a minute"],
  ],
  async run(given, context) {
    const { name = "" } = given.positional;
    await context.cluster.createKeyspace(name, settingsIn(given));
    writeOutcome(given, context, { created: name });
    return 0;
  },
};

export const keyspaceListCommand: OperatorCommand = {
  name: "keyspace list",
  usage: "",
  meaning: "list eventual keyspaces with their settings and the node's key counts",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const keyspaces = await context.cluster.keyspaces();
    writeOutcome(given, context, keyspaces, keyspaceLines(keyspaces).join("\n"));
    return 0;
  },
};

export const keyspaceDropCommand: OperatorCommand = {
  name: "keyspace drop",
  usage: "<name>",
  meaning: "delete an eventual keyspace and all its data",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const { name = "" } = given.positional;
    const dropped = await context.cluster.dropKeyspace(name);
    writeOutcome(given, context, { dropped }, dropped ? "OK" : `no such keyspace: ${name}`);
    return dropped ? 0 : 1;
  },
};

export const keyspaceRepairCommand: OperatorCommand = {
  name: "keyspace repair",
  usage: "",
  meaning: "synchronize the node's eventual keyspaces with all members now (otherwise every 5 s)",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    const compared = await context.cluster.repairKeyspaces();
    writeOutcome(given, context, { compared }, `synchronized with ${compared} other members`);
    return 0;
  },
};

function settingsIn({ flags }: CommandArguments): Readonly<Record<string, unknown>> {
  const { replicas, zones, ttl, storage, consistency } = flags;
  return {
    ...(replicas === undefined || replicas === "all" ? {} : { replicas: numberIn("replicas", replicas) }),
    ...(zones === undefined ? {} : { zones: zones.split(",") }),
    ...(ttl === undefined ? {} : { ttlMs: SECOND_MS * numberIn("ttl", ttl) }),
    ...(storage === undefined ? {} : { storage }),
    ...(consistency === undefined ? {} : { consistency }),
  };
}

function numberIn(flag: string, text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new UsageError(`--${flag} must be a number, got '${text}'`);
}

function keyspaceLines(keyspaces: readonly KeyspaceStatus[]): readonly string[] {
  if (keyspaces.length === 0) return ["there are no eventual keyspaces"];
  return keyspaces.map(({ name, settings, keys }) => {
    const words = [name, `${keys} keys on this node`];
    if (settings === null) return [...words, "default settings"].join("  ");
    const { replicas, zones, ttlMs, storage, consistency } = settings;
    words.push(`replicas ${replicas}`, `storage ${storage}`, `consistency ${consistency}`);
    if (zones.length > 0) words.push(`zones ${zones.join(",")}`);
    if (ttlMs > 0) words.push(`ttl ${ttlMs / SECOND_MS} s`);
    return words.join("  ");
  });
}
