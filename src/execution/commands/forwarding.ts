/** The node's part of a command that executes in the shard: it finds the shard, forwards the arguments and formats the reply. */

import type { ArgumentEncoder } from "../../foundation/base/argument-bytes.ts";
import { encodeArguments } from "../../storage/shard/execution/command-codec.ts";
import { keyPositions } from "../../storage/shard/execution/command-metadata.ts";
import type {
  ReplyShape,
  ShardCommand,
  ShardSubcommands,
} from "../../storage/shard/execution/shard-command.ts";
import { CALL, type CallOp } from "../../storage/shard/ops/call.ts";
import { callQuery } from "../../storage/shard/queries/call.ts";
import { ErrorReply } from "../../storage/shard/reply.ts";
import type { ShardApi } from "../../storage/shard/shard-api.ts";
import type { CommandContext } from "./command-context.ts";
import { hasOneKey } from "./command-facts.ts";
import type { ByteCommand, CommandSpec, Subcommand, Subcommands } from "./command-spec.ts";
import { withKeys } from "./database-arguments.ts";
import { CROSS_SLOT, PATTERN_ELSEWHERE } from "./replies/error-text.ts";
import {
  infoForm,
  infosForm,
  listForm,
  mapForm,
  pairsForm,
  pendingForm,
  placesForm,
  plainForm,
  type ReplyForm,
  scoredForm,
  scoredListForm,
  scoresForm,
  setForm,
  statusForm,
  streamsForm,
} from "./replies/reply-forms.ts";
import { anyShard, commonShard, isConfined } from "./shared/scatter-gather.ts";
import { withGroupsOf } from "./stream/arguments.ts";
import { runSubcommand } from "./subcommands.ts";

const FORMS: Readonly<Record<ReplyShape, ReplyForm>> = Object.freeze({
  info: infoForm,
  infos: infosForm,
  list: listForm,
  map: mapForm,
  pairs: pairsForm,
  pending: pendingForm,
  places: placesForm,
  plain: plainForm,
  scored: scoredForm,
  "scored-list": scoredListForm,
  scores: scoresForm,
  set: setForm,
  status: statusForm,
  streams: streamsForm,
});

/** Adds the node's part to a command that executes in the shard. */
export function forwardedToShard(spec: ShardCommand): CommandSpec {
  const { subcommands: members, waits, ...metadata } = spec;
  const bytes = byteCommandOf(spec);
  const writes = spec.flags.includes("write");
  const run = (context: CommandContext): void =>
    bytes === undefined ? forward(context, spec) : forwardUnchanged(context, spec, writes);
  const subcommands = members === undefined ? null : subcommandsOf(members, run);
  return {
    ...metadata,
    ...(subcommands === null ? {} : { subcommands: () => subcommands }),
    family: writes ? "write" : "read",
    // The keys that a pattern matches are not known in advance, so later writes of the same client must wait.
    order: spec.findPatterns !== undefined ? "alone" : hasOneKey(spec) ? "keys" : "cross-shard",
    ...(waits === undefined ? {} : { mayWait: (args) => waits.forMs(args) !== null }),
    run: subcommands === null ? run : (context) => runSubcommand(context, subcommands),
    bytes,
    inShard: spec,
  };
}

/** A command on one key whose arguments {@link forward} passes on unchanged is on the byte path without declaring it. */
function byteCommandOf(spec: ShardCommand): ByteCommand | undefined {
  if (!passesUnchanged(spec) || spec.isTimed === true || spec.group === "stream") return undefined;
  const { form = "plain" } = spec;
  const tag = spec.flags.includes("write") ? CALL : callQuery.tag;
  const encode: ArgumentEncoder = (args, to) => {
    to.u8(tag);
    encodeArguments(to, args);
    return true;
  };
  const forms: Pick<ByteCommand, "form" | "formFor"> =
    typeof form === "function"
      ? { form: plainForm, formFor: (args) => FORMS[form(args)] }
      : { form: FORMS[form] };
  return { encode, ...forms, ...(spec.group === "list" ? { needsPlainLists: true } : {}) };
}

/** Whether the command has one key, and no hook that changes its arguments, its route or its reply. */
export function passesUnchanged(spec: ShardCommand): boolean {
  const { resolve, subcommands, waits, asQuery, findPatterns, findKeys, keysInReply } = spec;
  const hook = resolve ?? subcommands ?? waits ?? asQuery ?? findPatterns ?? findKeys ?? keysInReply;
  return hook === undefined && spec.lastKey === 1;
}

/** Returns the form in which the reply of the command is written. */
export function replyFormOf({ form = "plain" }: ShardCommand, args: readonly string[]): ReplyForm {
  return form === "plain" ? plainForm : FORMS[typeof form === "function" ? form(args) : form];
}

function subcommandsOf(members: ShardSubcommands, run: (context: CommandContext) => void): Subcommands {
  const all = Object.entries(members).map(([name, { arity, usage, summary }]): [string, Subcommand] => [
    name,
    { arity, usage, summary, run },
  ]);
  return Object.fromEntries(all);
}

/** {@link forward} for a command that is on the byte path. */
function forwardUnchanged(context: CommandContext, spec: ShardCommand, writes: boolean): void {
  const call: CallOp = { type: "call", args: context.args };
  const form = formOf(context, spec);
  if (writes) context.writeKey(context.arg(1), withCompression(call, context, spec), form);
  else context.readKey(context.arg(1), call, form);
}

function forward(context: CommandContext, spec: ShardCommand): void {
  const { shardApi } = context;
  const args = spec.resolve?.(context.args) ?? trimmingArguments(context, spec) ?? context.args;
  if (args instanceof ErrorReply) {
    context.reply(args);
    return;
  }
  const positions = keyPositions(spec, args);
  const keys = positions.map((at) => args[at] as string);
  const patterns = (spec.findPatterns?.(args) ?? []).map((at) => args[at] as string);
  // One that is malformed may name no key. Any shard can say so.
  const [first = ""] = keys;
  const form = formOf(context, spec);
  const waitsMs = spec.waits?.forMs(args) ?? null;
  const areApart = keys.length > 1 && commonShard(shardApi, keys) === null;
  const isSpread = areApart || patterns.some((pattern) => !staysOn(shardApi, first, pattern));
  const shard = isSpread ? anyShard(shardApi, keys) : shardApi.shardOf(first);
  if (isConfined(shardApi, shard)) {
    context.refuse(areApart ? CROSS_SLOT : PATTERN_ELSEWHERE);
    return;
  }
  const atMs = spec.isTimed ? Math.floor(shardApi.wallMs()) : null;
  if (waitsMs !== null && shardApi.wait !== null) {
    context.waitOn(shard, atMs === null ? { args } : { args, atMs }, waitsMs, form);
    return;
  }
  const asked = spec.flags.includes("write") ? (spec.asQuery?.(args) ?? null) : args;
  if (asked === null) context.writeOn(shard, withCompression(callOp(args, atMs), context, spec), form);
  else if (context.isScripted === true && spec.findPatterns !== undefined)
    context.readOn(shard, { ...callOp(asked, atMs), isScripted: true }, form);
  else context.readOn(shard, callOp(asked, atMs), form);
}

/** `atMs` is the time of a timed command, and null for others. */
function callOp(args: readonly string[], atMs: number | null): CallOp {
  return atMs === null ? { type: "call", args } : { type: "call", args, atMs };
}

function withCompression(
  command: CallOp,
  { compressDepth = 0 }: CommandContext,
  { group }: ShardCommand,
): CallOp {
  return group !== "list" || compressDepth === 0 ? command : { ...command, compressDepth };
}

function trimmingArguments(
  { args, trimmedEntries }: CommandContext,
  { name }: ShardCommand,
): readonly string[] | null {
  const isPlain = trimmedEntries == null || (name !== "xadd" && name !== "xtrim");
  return isPlain ? null : withGroupsOf(args, trimmedEntries);
}

/** How the answer is written. In another database than 0 the shard knows keys by names that the client does not. */
function formOf({ args, database }: CommandContext, spec: ShardCommand): ReplyForm {
  const form = replyFormOf(spec, args);
  const { keysInReply } = spec;
  if (database === 0 || keysInReply === undefined) return form;
  return (writer, value) => form(writer, withKeys(value, keysInReply));
}

/** Whether all keys of `pattern` are on the shard of `key`: there is no other, or a hash tag in front of the asterisk says so. */
function staysOn(shardApi: ShardApi, key: string, pattern: string): boolean {
  if (shardApi.shardMap.count === 1) return true;
  const tag = /^[^{*]*\{([^}*]+)\}/.exec(pattern);
  return tag !== null && shardApi.shardOf(pattern) === shardApi.shardOf(key);
}
