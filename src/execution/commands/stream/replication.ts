/** Replicates the stream commands whose result depends on the time or on the layout of pages. */

import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { type Aftermath, type Effect, onKey, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import type { StreamGroup } from "../../../storage/store/collections/stream-groups.ts";
import { idText, type StreamId } from "../../../storage/store/collections/stream-id.ts";
import { idArgument, type TrimOptions, trimOptions } from "./arguments.ts";
import { type ReadOptions, readOptions } from "./read-options.ts";
import { effectsOfTrim } from "./references.ts";

/** Where XCLAIM names its first id. */
const IDS_AT = 5;

export function replicateXadd(args: readonly string[], id: Reply, after: Aftermath): readonly Effect[] {
  const name = args[1] as string;
  const { trimming, end } = trimOptions(args, true) as TrimOptions;
  const removals = effectsOfTrim(args);
  const kept = trimming === null || removals !== undefined ? [] : lengthOf(after, name);
  return [onKeyWith("XADD", name, [...kept, id as string].concat(args.slice(end + 1))), ...(removals ?? [])];
}

export function replicateXtrim(args: readonly string[], _: Reply, after: Aftermath): readonly Effect[] {
  const name = args[1] as string;
  return effectsOfTrim(args) ?? [onKeyWith("XTRIM", name, lengthOf(after, name))];
}

/** A read for each stream, of as many entries as it gave here. */
export function replicateXreadgroup(args: readonly string[], reply: Reply): readonly Effect[] | null {
  const { group, consumer, isAcknowledged, streams } = readOptions(args) as ReadOptions;
  // The reply does not say which read of a stream that is named twice has found something.
  if (new Set(streams.map(({ key }) => key)).size < streams.length) return null;
  const found = [...((reply ?? []) as readonly Reply[])];
  return streams.map(({ key: name, id }) => {
    const count = found[0] === name ? (found.splice(0, 2)[1] as readonly Reply[]).length : 0;
    if (count === 0) return onGroup("CREATECONSUMER", name, group, consumer);
    const options = ["COUNT", String(count), ...(isAcknowledged ? ["NOACK"] : [])];
    const read = ["XREADGROUP", "GROUP", group, consumer, ...options, "STREAMS", keyOf(name), id];
    return { database: databaseOf(name), args: read };
  });
}

/** XCLAIM and XAUTOCLAIM: what has become of each id that they may have touched. */
export function replicateClaim(args: readonly string[], reply: Reply, after: Aftermath): readonly Effect[] {
  const [command = "", name = "", group = "", consumer = ""] = args;
  const { groups } = after.valueOf(name) as Stream;
  const effects = [onGroup("CREATECONSUMER", name, group, consumer)];
  for (const id of command.toLowerCase() === "xclaim" ? namedIds(args) : repliedIds(reply)) {
    const pending = groups.findPending(group, id);
    if (pending === undefined) {
      effects.push(onKey("XACK", name, group, idText(id)));
      continue;
    }
    const state = [
      "TIME",
      `${pending.deliveredMs}`,
      "RETRYCOUNT",
      `${pending.deliveries}`,
      "FORCE",
      "JUSTID",
    ];
    effects.push(onKey("XCLAIM", name, group, pending.consumer, "0", idText(id), ...state));
  }
  if (args.slice(IDS_AT).some((arg) => arg.toUpperCase() === "LASTID")) {
    const { lastId, entriesRead } = groups.find(group) as StreamGroup;
    effects.push(onGroup("SETID", name, group, idText(lastId), "ENTRIESREAD", `${entriesRead ?? -1}`));
  }
  return effects;
}

function namedIds(args: readonly string[]): readonly StreamId[] {
  const ids: StreamId[] = [];
  for (const arg of args.slice(IDS_AT)) {
    const id = idArgument(arg);
    if (id instanceof ErrorReply) break;
    ids.push(id);
  }
  return ids;
}

/** What XAUTOCLAIM took, with fields or without, and what it found gone. */
function repliedIds(reply: Reply): readonly StreamId[] {
  const [, taken, gone] = reply as readonly [
    string,
    readonly (string | readonly [string])[],
    readonly string[],
  ];
  return [...taken, ...gone].map((item) => idArgument(typeof item === "string" ? item : item[0]) as StreamId);
}

/** Trims to exactly what the stream has now. */
function lengthOf(after: Aftermath, name: string): readonly string[] {
  return ["MAXLEN", "=", String((after.valueOf(name) as Stream).length)];
}

function onGroup(subcommand: string, name: string, ...more: readonly string[]): Effect {
  return { database: databaseOf(name), args: ["XGROUP", subcommand, keyOf(name), ...more] };
}
