/** How an order to run a script or a function is encoded, behind its name. */
// @public

import {
  choiceAt,
  type FieldReader,
  type FieldWriter,
  readDatabase,
  readKey,
  readList,
  readValue,
  writeKeys,
  writeValue,
} from "../../../foundation/base/field-codec.ts";
import { type Growth, growthOfValue } from "../growth.ts";
import type { Payload } from "../log-op-spec.ts";
import type { ShardState } from "../shard-state.ts";
import type { ScriptOrder } from "./script-runner.ts";

const TOLD = ["counts", "calls"] as const;
/** Flag in the last byte: the number of the predecessor follows. */
const HAS_PREDECESSOR = 0x80;
const IS_CONFINED = 0x40;
const USES_ONLY_KEYS = 0x20;

/** The part of an order that does not come from the arguments of its request. */
export type RunOptions = Omit<ScriptOrder, "name" | "keys" | "args">;

export function writeOrder(writer: FieldWriter, order: ScriptOrder): void {
  const { keys, args } = order;
  writeKeys(writer, keys);
  writer.varint(args.length);
  for (const arg of args) writeValue(writer, arg);
  writeRunOptions(writer, order);
}

export function writeRunOptions(writer: FieldWriter, order: RunOptions): void {
  const { database, isReadOnly, seed, atMs, shard, shardCount, keyHash, rights } = order;
  writer.u8(database);
  writer.bool(isReadOnly);
  writer.varint(seed);
  writer.varint(atMs);
  writer.varint(shard);
  writer.varint(shardCount);
  writer.bool(keyHash === "crc16");
  writer.latin1(rights);
  writer.bool(order.isShortOfMemory === true);
  const { tells, after } = order;
  writer.u8(
    (tells === undefined ? 0 : TOLD.indexOf(tells) + 1) |
      (after === undefined ? 0 : HAS_PREDECESSOR) |
      (order.isConfined === true ? IS_CONFINED : 0) |
      (order.usesOnlyKeys === true ? USES_ONLY_KEYS : 0),
  );
  if (after === undefined) return;
  writer.varint(after.session);
  writer.varint(after.sequence);
}

/** All fields at once: every replica makes one of these for every run. */
export function readOrder(reader: FieldReader, name: string): ScriptOrder {
  const keys = readList(reader, 1, readKey);
  const args = readList(reader, 1, readValue);
  const order: { -readonly [Field in keyof ScriptOrder]: ScriptOrder[Field] } = {
    name,
    keys,
    args,
    database: readDatabase(reader),
    isReadOnly: reader.bool(),
    seed: reader.varint(),
    atMs: reader.varint(),
    shard: reader.varint(),
    shardCount: reader.varint(),
    keyHash: reader.bool() ? "crc16" : undefined,
    rights: reader.latin1(),
    isShortOfMemory: reader.bool() ? true : undefined,
    tells: undefined,
    after: undefined,
    usesOnlyKeys: undefined,
  };
  const flags = reader.u8();
  const told = flags & ~(HAS_PREDECESSOR | IS_CONFINED | USES_ONLY_KEYS);
  if (told !== 0) order.tells = choiceAt(reader, TOLD, told - 1);
  if ((flags & IS_CONFINED) !== 0) order.isConfined = true;
  if ((flags & USES_ONLY_KEYS) !== 0) order.usesOnlyKeys = true;
  if ((flags & HAS_PREDECESSOR) !== 0) order.after = { session: reader.varint(), sequence: reader.varint() };
  return order;
}

export function carryOrder({ keys, args }: ScriptOrder, payload: Payload): void {
  for (const key of keys) payload.key(key);
  for (const arg of args) payload.value(arg);
}

/** Nobody knows before it has run. Scripts that write mostly store what they are given. */
export function growthOfOrder(
  shard: ShardState,
  { keys, args, isReadOnly, isShortOfMemory }: ScriptOrder,
): Growth {
  let bytes = 0;
  let entries = 0;
  // Who is short of memory is told by the commands that need some.
  if (isReadOnly || isShortOfMemory === true) return { bytes, entries };
  for (const arg of args) bytes += arg.length;
  for (const key of keys) {
    const growth = growthOfValue(shard, key, 0);
    if (growth.entries === 0) continue;
    bytes += growth.bytes;
    entries++;
  }
  return { bytes, entries };
}
