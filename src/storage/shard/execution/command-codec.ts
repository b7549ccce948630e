/** The arguments of a call as a command and a query carry them. */

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import {
  type FieldReader,
  type FieldWriter,
  readValue,
  writeValue,
} from "../../../foundation/base/field-codec.ts";
import { LIST_DEPTH_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { listFor } from "../../../foundation/base/short-list.ts";
import type { Payload } from "../log-op-spec.ts";
import { keyPositions } from "./command-metadata.ts";
import type { ShardCommands } from "./command-table.ts";
import type { CommandInvocation } from "./shard-context.ts";

export function writeArguments(writer: FieldWriter, call: CommandInvocation): void {
  const { args, atMs = 0, packedBytesMax, compressDepth } = call;
  const isPlain = packedBytesMax === undefined && compressDepth === undefined;
  writer.varint(atMs);
  // Nearly no call says how to pack: that must not cost a byte.
  writer.varint(args.length * 2 + (isPlain ? 0 : 1));
  if (!isPlain) {
    writer.varint(packedBytesMax ?? 0);
    writer.varint(compressDepth ?? 0);
  }
  for (const arg of args) writeValue(writer, arg);
}

/** As {@link writeArguments} for a call that has nothing but `args`. */
export function encodeArguments(to: SpanWriter, args: ArgumentBytes): void {
  to.varint(0);
  to.varint(args.count * 2);
  for (let index = 0; index < args.count; index++) args.write(index, to);
}

export function readArguments(reader: FieldReader): CommandInvocation {
  const { type: _, ...call } = readCall(reader);
  return call;
}

/** The same as a command or query. Every replica does this for each call, and to spread an object would take longest. */
export function readCall(reader: FieldReader): CommandInvocation & { readonly type: "call" } {
  const atMs = reader.varint();
  const both = reader.varint();
  const packing = both % 2 === 0 ? null : readPacking(reader);
  const count = Math.floor(both / 2);
  const args = listFor<string>(count);
  for (let at = 0; at < count; at++) args[at] = at === 0 ? reader.name(VALUE_BYTES_MAX) : readValue(reader);
  const call = atMs === 0 ? { type: "call" as const, args } : { type: "call" as const, args, atMs };
  return packing === null ? call : { ...call, ...packing };
}

function readPacking(reader: FieldReader): Pick<CommandInvocation, "packedBytesMax" | "compressDepth"> {
  const packedBytesMax = reader.varint();
  const compressDepth = reader.varint();
  if (compressDepth > LIST_DEPTH_MAX) reader.fail(`invalid list compression depth ${compressDepth}`);
  return {
    ...(packedBytesMax === 0 ? {} : { packedBytesMax }),
    ...(compressDepth === 0 ? {} : { compressDepth }),
  };
}

/** Names the keys among `args`, and everything else as values. */
export function carryInvocation(args: readonly string[], payload: Payload, commands: ShardCommands): void {
  const spec = commands.find(args[0] ?? "");
  const keys = spec === undefined ? [] : keyPositions(spec, args);
  let next = 0;
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] as string;
    if (next < keys.length && at === keys[next]) {
      payload.key(arg);
      next++;
    } else {
      payload.value(arg);
    }
  }
}
