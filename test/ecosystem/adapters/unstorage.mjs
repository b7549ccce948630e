import assert from "node:assert/strict";
import { cremaDriver } from "crema-node/unstorage";
import { createStorage, prefixStorage, restoreSnapshot, snapshot } from "unstorage";

export async function attempt(cache) {
  const storage = createStorage({ driver: cremaDriver(cache) });
  await storage.setItem("users:1", { name: "Ada" });
  await storage.setItem("users:2", "Bob", { ttl: 60 });
  await storage.setItem("other", 7);
  assert.deepEqual(await storage.getItem("users:1"), { name: "Ada" });
  assert.equal(await storage.getItem("nobody"), null);
  assert.deepEqual([await storage.hasItem("other"), await storage.hasItem("nobody")], [true, false]);
  assert.deepEqual((await storage.getKeys()).sort(), ["other", "users:1", "users:2"]);
  assert.deepEqual((await prefixStorage(storage, "users").getKeys()).sort(), ["1", "2"]);
  const { ttl } = await storage.getMeta("users:2");
  assert.ok(ttl > 50 && ttl <= 60);

  const bytes = Uint8Array.of(0, 193, 255);
  await storage.setItemRaw("bytes", bytes);
  assert.deepEqual(await storage.getItemRaw("bytes"), Buffer.from(bytes));
  await storage.setItemRaw("bytes", bytes.buffer, { ttl: Number.POSITIVE_INFINITY });
  assert.deepEqual(await storage.getItemRaw("bytes"), Buffer.from(bytes));
  assert.equal(await storage.getItemRaw("nobody"), null);

  const kept = await snapshot(storage, "users");
  await storage.removeItem("users:1");
  assert.deepEqual((await storage.getKeys()).sort(), ["bytes", "other", "users:2"]);
  await restoreSnapshot(storage, kept, "users");
  assert.deepEqual(await storage.getItem("users:1"), { name: "Ada" });
  await storage.removeItem("other");
  await storage.clear();
  assert.deepEqual(await storage.getKeys(), []);
}
