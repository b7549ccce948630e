import { expect, it, onTestFinished } from "vitest";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { decodeItem, encodeItem } from "../../../src/streams/backup/history/history-item.ts";
import { HistorySpool } from "../../../src/streams/buckets/history-spool.ts";

it("a spool returns its items twice, from memory and from its file", async () => {
  const spool = new HistorySpool(null, 50);
  onTestFinished(() => spool.close());
  const items = Array.from(
    { length: 10 },
    (_, at) => ({ type: "end", name: "x".repeat(at * 20_000) }) as const,
  );
  for (const item of items) await spool.add(encodeItem(item));
  for (const _ of [1, 2]) {
    const read = [];
    for await (const item of spool.read()) read.push(item);
    expect(read).toEqual(items);
  }
});

it("an item with any changed bit is refused", () => {
  const frame = encodeItem({ type: "settings", entries: [{ kind: "user", name: "alice", value: "on" }] });
  for (let bit = 0; bit < frame.length * 8; bit++) {
    const changed = frame.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
    expect(() => decodeItem(changed)).toThrow(WireError);
  }
});

it("a spool leaves its share of the disk free", async () => {
  const spool = new HistorySpool({ bytes: 0, share: 1 }, 50);
  onTestFinished(() => spool.close());
  await spool.add(new Uint8Array(50));
  await expect(spool.add(new Uint8Array(1))).rejects.toThrow(/TMPDIR.*must leave \d+ MiB free/);
});
