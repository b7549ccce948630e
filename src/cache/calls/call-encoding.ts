/** The arguments of a call as a command and a query carry them. */
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { listFor } from "../../base/short-list.ts";
import type { Payload } from "../command-spec.ts";
import { type FieldReader, type FieldWriter, readValue, writeValue } from "../fields.ts";
import { keyPositions } from "./call-spec.ts";
import { callSpec } from "./call-table.ts";
import type { CallArguments } from "./shard-call.ts";

export function writeArguments(writer: FieldWriter, { args, atMs = 0, packedBytesMax }: CallArguments): void {
  writer.varint(atMs);
  // Nearly no call says how to pack: that must not cost a byte.
  writer.varint(args.length * 2 + (packedBytesMax === undefined ? 0 : 1));
  if (packedBytesMax !== undefined) writer.varint(packedBytesMax);
  for (const arg of args) writeValue(writer, arg);
}

export function readArguments(reader: FieldReader): CallArguments {
  const { type: _, ...call } = readCall(reader);
  return call;
}

/** The same as a command or query. Every replica does this for each call, and to spread an object would take longest. */
export function readCall(reader: FieldReader): CallArguments & { readonly type: "call" } {
  const atMs = reader.varint();
  const both = reader.varint();
  const packedBytesMax = both % 2 === 0 ? null : reader.varint();
  const count = Math.floor(both / 2);
  const args = listFor<string>(count);
  for (let at = 0; at < count; at++) args[at] = at === 0 ? reader.name(VALUE_BYTES_MAX) : readValue(reader);
  const call = atMs === 0 ? { type: "call" as const, args } : { type: "call" as const, args, atMs };
  return packedBytesMax === null ? call : { ...call, packedBytesMax };
}

/** Names the keys among `args`, and everything else as values. */
export function carryCall(args: readonly string[], payload: Payload): void {
  const spec = callSpec(args[0] ?? "");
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
