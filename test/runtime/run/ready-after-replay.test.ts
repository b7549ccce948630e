/** A restarted node is not ready while it leads a shard whose stored log it has not applied. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CremaNode } from "../../../src/crema-node.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";

const ENTRIES = 200;
const ENTRY_MS = 10;

/** Makes a short log take as long as one of gigabytes. */
function slowDownEntries() {
  const { apply } = ShardMachine.prototype;
  const never = new Int32Array(new SharedArrayBuffer(4));
  const spy = vi.spyOn(ShardMachine.prototype, "apply").mockImplementation(function (...args) {
    Atomics.wait(never, 0, 0, ENTRY_MS);
    return apply.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

test("a lone node is ready only when it has replayed its log", { timeout: 60_000 }, async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "crema-replay-"));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  const options = { host: "127.0.0.1", port: 0, shards: 1, dataDir, minFreeDiskBytes: 0, tickMs: 20 };
  const open = async () => {
    const node = await CremaNode.open(options);
    onTestFinished(() => node.terminate());
    await node.waitUntilReady();
    return node;
  };

  const first = await open();
  for (let at = 1; at <= ENTRIES; at++) await first.put("key", String(at));
  await first.terminate();

  slowDownEntries();
  expect((await open()).peek("key")).toBe(String(ENTRIES));
});
