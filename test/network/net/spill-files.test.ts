import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { expect, test } from "vitest";
import { SpillFiles } from "../../../src/network/net/spill-files.ts";

const PIECES = Array.from({ length: 6 }, (_, at) => randomBytes(600 + at));

function openFiles(): string[] {
  return readdirSync("/proc/self/fd")
    .map((name) => `/proc/self/fd/${name}`)
    .filter((path) => {
      try {
        return readlinkSync(path).endsWith("/buffer (deleted)");
      } catch {
        // The descriptor was closed after the listing.
        return false;
      }
    });
}

test.runIf(process.platform === "linux")(
  "queues share encrypted files, which close with their last piece",
  async () => {
    const { open } = new SpillFiles({ memoryBytes: 0, fileBytes: 2_000, free: { bytes: 0, share: 0 } });
    const [queue, other] = [open(), open()];
    for (const piece of PIECES) {
      queue.push(piece);
      other.push(piece);
      await expect.poll(() => queue.overflow, { interval: 2 }).toBeNull();
    }
    expect(openFiles()).toHaveLength(3);
    const stored = Buffer.concat(openFiles().map((path) => readFileSync(path)));
    expect(stored).toHaveLength(2 * queue.bytes);
    expect(stored.includes(PIECES[0])).toBe(false);
    other.push(PIECES[0]);
    other.clear();
    const reads = PIECES.map((_, at) => queue.read(at));
    while (queue.bytes > 0) queue.shift();
    expect(await Promise.all(reads)).toEqual(PIECES);
    await expect.poll(openFiles).toEqual([]);
  },
);

test.for([
  { bytes: 2 ** 60, share: 0 },
  { bytes: 0, share: 1 },
])("without room on the disk, a queue overflows and loses nothing: %j", async (free) => {
  const queue = new SpillFiles({ memoryBytes: 1_000, free }).open();
  for (const piece of PIECES) queue.push(piece);
  await expect.poll(() => queue.overflow?.message).toMatch(/TMPDIR.*MiB free/);
  for (const piece of PIECES) {
    expect(await queue.read(0)).toEqual(piece);
    queue.shift();
  }
  expect(queue.overflow).toBeNull();
});
