/** How an order to run a script or a function is encoded, behind its name. */

import {
  choiceAt,
  type FieldReader,
  type FieldWriter,
  readDatabase,
  readKeys,
  readList,
  readValue,
  writeKeys,
  writeValue,
} from "../../base/field-codec.ts";
import { type Growth, growthOfValue } from "../growth.ts";
import type { Payload } from "../log-op-spec.ts";
import type { ShardState } from "../shard-state.ts";
import type { ScriptOrder } from "./script-runner.ts";

const TOLD = ["counts", "calls"] as const;

export function writeOrder(writer: FieldWriter, order: ScriptOrder): void {
  const { keys, args, database, isReadOnly, seed, atMs, shard, shardCount, keyHash, rights } = order;
  writeKeys(writer, keys);
  writer.varint(args.length);
  for (const arg of args) writeValue(writer, arg);
  writer.u8(database);
  writer.bool(isReadOnly);
  writer.varint(seed);
  writer.varint(atMs);
  writer.varint(shard);
  writer.varint(shardCount);
  writer.bool(keyHash === "crc16");
  writer.latin1(rights);
  writer.bool(order.isShortOfMemory === true);
  writer.u8(order.tells === undefined ? 0 : TOLD.indexOf(order.tells) + 1);
}

/** All fields at once: every replica makes one of these for every run. */
export function readOrder(reader: FieldReader, name: string): ScriptOrder {
  const keys = readKeys(reader);
  const args = readList(reader, 1, readValue);
  return {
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
    tells: readTold(reader),
  };
}

function readTold(reader: FieldReader): ScriptOrder["tells"] {
  const at = reader.u8();
  return at === 0 ? undefined : choiceAt(reader, TOLD, at - 1);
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
