/** What XREAD and XREADGROUP are asked: options, then the streams and an id for each. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { SplitCommand } from "../../../storage/shard/execution/shard-command.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";

export interface ReadOptions {
  /** Entries of each stream, at most. */
  readonly count: number;
  /** BLOCK: milliseconds, 0 for as long as it takes; null: it was not given. */
  readonly blockMs: number | null;
  /** Of XREADGROUP. */
  readonly group: string;
  readonly consumer: string;
  /** NOACK: what is read counts as acknowledged. */
  readonly isAcknowledged: boolean;
  readonly streams: readonly { readonly key: string; readonly id: string }[];
}

/**
 * Where the keys stand; none if the arguments are wrong. A word that belongs to an option is none itself: a consumer may
 * be called STREAMS.
 */
export function streamPositions(args: readonly string[]): readonly number[] {
  let at = 1;
  for (; at < args.length && args[at]?.toUpperCase() !== "STREAMS"; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "GROUP") at += 2;
    else if (option === "BLOCK" || option === "COUNT") at++;
  }
  const first = at + 1;
  const left = args.length - first;
  if (left <= 0 || left % 2 === 1) return [];
  return Array.from({ length: left / 2 }, (_, key) => first + key);
}

export function readOptions(args: readonly string[]): ReadOptions | ErrorReply {
  const name = (args[0] as string).toLowerCase();
  const isOfGroup = name === "xreadgroup";
  let count = 0;
  let blockMs: number | null = null;
  let group: string | null = null;
  let consumer = "";
  let isAcknowledged = false;
  for (let at = 1; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const more = args.length - at - 1;
    if (option === "STREAMS" && more > 0) {
      if (more % 2 === 1)
        return refusal(
          `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${isOfGroup ? ">" : "$"}' must be specified.`,
        );
      if (isOfGroup && group === null) return refusal("ERR Missing GROUP option for XREADGROUP");
      const streams = streamPositions(args).map((key) => ({
        key: args[key] as string,
        id: args[key + more / 2] as string,
      }));
      return {
        count: count > 0 ? count : Number.POSITIVE_INFINITY,
        blockMs,
        group: group ?? "",
        consumer,
        isAcknowledged,
        streams,
      };
    }
    if (option === "BLOCK" && more > 0) {
      const timeout = integerArgument(args[++at] as string);
      if (timeout instanceof ErrorReply) return refusal("ERR timeout is not an integer or out of range");
      if (timeout < 0) return refusal("ERR timeout is negative");
      blockMs = timeout;
    } else if (option === "COUNT" && more > 0) {
      const given = integerArgument(args[++at] as string);
      if (given instanceof ErrorReply) return given;
      count = given;
    } else if (option === "GROUP" && more > 1) {
      if (!isOfGroup) return notOfGroup("GROUP");
      group = args[at + 1] as string;
      consumer = args[at + 2] as string;
      at += 2;
    } else if (option === "NOACK") {
      if (!isOfGroup) return notOfGroup("NOACK");
      isAcknowledged = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return SYNTAX_ERROR;
}

function notOfGroup(option: string): ErrorReply {
  return refusal(`ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`);
}

/** The arguments for `keys` alone, which are positions among them. */
export function argumentsOfStreams(args: readonly string[], keys: readonly number[]): readonly string[] {
  const all = streamPositions(args);
  const ids = keys.map((at) => at + all.length);
  return [...args.slice(0, all[0]), ...[...keys, ...ids].map((at) => args[at] as string)];
}

/** Reads one stream after the other, and joins the replies. */
export function* readEachStream(args: readonly string[]): SplitCommand {
  const found: Reply[] = [];
  for (const at of streamPositions(args)) {
    const reply = yield argumentsOfStreams(args, [at]);
    if (reply instanceof ErrorReply) return reply;
    if (Array.isArray(reply)) found.push(...reply);
  }
  return found.length === 0 ? null : found;
}

/** For how long such a call waits; null: it does not. */
export function blockedMs(args: readonly string[]): number | null {
  const options = readOptions(args);
  return options instanceof ErrorReply ? null : options.blockMs;
}

/** The arguments for the stream `key` alone. */
export function argumentsOfStream(args: readonly string[], key: string): readonly string[] {
  const keys = streamPositions(args).filter((at) => args[at] === key);
  return argumentsOfStreams(args, keys);
}
