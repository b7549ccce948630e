/**
 * Entries as a leader makes them, from commands in the open.
 */

import { BatchBuilder } from "../../../src/consensus/host/batch-builder.ts";
import type { DataEntry } from "../../../src/consensus/raft/entry.ts";
import { bootNonce, logIndex } from "../../../src/foundation/base/ids.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import type { LogOp, SessionOp } from "../../../src/storage/shard/log-op.ts";
import type { SetOp } from "../../../src/storage/shard/ops/set.ts";
import { encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { data, node } from "./support.ts";

/** An entry of term 2 at `index`. */
export function batch(index: number, stampMs: number, ...commands: SessionOp[]): DataEntry {
  const builder = new BatchBuilder();
  for (const command of commands) {
    const writer = new ByteWriter();
    encodeSessionOp(writer, command);
    builder.append(writer.view());
  }
  return data(index, 2, builder.finish(stampMs));
}

export function open(): SessionOp {
  const command: LogOp = { type: "open-session", node: node(1), boot: bootNonce("00000000000000b0") };
  return { session: 0, sequence: 0, lowWater: 0, command };
}

/** `command` in session 2, which the entry at index 2 opens. */
export function inSession(sequence: number, lowWater: number, command: LogOp = set("k")): SessionOp {
  return { session: 2, sequence, lowWater, command };
}

export function set(key: string, ttlMs = 0): SetOp {
  return { type: "set", key, value: "v", ttlMs, condition: "always", expectedVersion: 0, returnOld: false };
}

export function removeExpired(key: string, expiresAtMs: number): SessionOp {
  const command: LogOp = { type: "remove-expired", items: [{ key, expiresAtMs }] };
  return { session: 0, sequence: 0, lowWater: 0, command };
}

export function machineWith(...entries: DataEntry[]): ShardMachine {
  const machine = new ShardMachine();
  for (const entry of entries) machine.apply(logIndex(entry.index), entry.data);
  return machine;
}
