import { expect, test } from "vitest";
import { SCRIPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../../../src/foundation/base/limits.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { ScriptStore } from "../../../../src/storage/shard/scripts/script-store.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";

test("a pinned script outlasts all others, also in a store that is restored from a snapshot", () => {
  const original = new ScriptStore();
  for (const name of ["pinned", "plain"]) original.add(name, "return 1");
  original.pin("pinned", "return 1", 1);
  const writer = new ByteWriter();
  encodeSnapshotChunk(writer, { sequence: 0, records: original.records() });
  const restored = new ScriptStore();
  for (const record of decodeSnapshotChunk(writer.view()).records) restored.restore(record);
  expect(restored.records()).toEqual(original.records());
  for (let at = 0; at < SCRIPTS_KEPT_MAX; at++) restored.add(`${at}`, "return 2");
  expect([restored.use("pinned"), restored.use("plain")]).toEqual(["return 1", undefined]);
});

test("pinning is refused at the limit, until the store is cleared", () => {
  const store = new ScriptStore();
  const pin = (name: string) => store.pin(name, " ".repeat(SCRIPT_BYTES_MAX), 1);
  expect(["a", "b", "c", "d", "a"].map(pin)).toEqual([true, true, true, false, true]);
  store.clear();
  expect([store.has("a"), pin("d")]).toEqual([false, true]);
});
