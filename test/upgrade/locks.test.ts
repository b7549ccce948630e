/**
 * Locks of release 0.2.0 and of this one, on real processes, before and after `crema upgrade`.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import * as current from "../../src/client-index.ts";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

const FLAGS = { shards: "4" };
const AT_ONCE = { timeoutMs: 0 };
const BUSY = { code: "CREMA_TIMEOUT" };
/** With braces, the queue of a 0.2.0 client lies on another shard than its lock. */
const NAMES = ["plain", "user:{7}"];

async function expectExclusion(holder, rival) {
  for (const name of NAMES) {
    const lock = await holder.lock(name);
    await expect(rival.lock(name, AT_ONCE)).rejects.toMatchObject(BUSY);
    const waiting = rival.lock(name);
    expect(await lock.release()).toBe(true);
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lock.token);
    await next.release();
  }
  const permits = [await holder.semaphore("two", 2), await rival.semaphore("two", 2)];
  for (const client of [holder, rival])
    await expect(client.semaphore("two", 2, AT_ONCE)).rejects.toMatchObject(BUSY);
  for (const permit of permits) await permit.release();
}

it("clients of 0.2.0 and of this release exclude each other before, across and after the upgrade", async (context) => {
  const release = oldReleaseWithPlainLinks(context, "0.2.0");
  const released = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const cluster = new TestCluster();
  const old = cluster.launch(FLAGS, [], [], release);
  const { cluster: seed } = await old.untilReady();
  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  const connect = async ({ CremaClient }) => {
    const client = await CremaClient.connect({ nodes: [member.ready.cluster] });
    onTestFinished(() => client.close());
    return client;
  };
  const [newer, older] = [await connect(current), await connect(released)];
  await expectExclusion(newer, older);
  await expectExclusion(older, newer);

  const held = [await newer.lock("of-newer"), await older.lock("of-older")];
  const waiting = newer.lock("of-older");
  await old.terminate();
  await expect.poll(async () => (await crema(member, "upgrade")).code).toBe(0);
  const late = await connect(current);
  await (await late.readLock("needs version 3")).release();
  for (const { name } of held) expect(await late.tryLock(name)).toBeNull();
  for (const lock of held) expect(await lock.release()).toBe(true);
  const next = await waiting;
  expect(next.token).toBeGreaterThan(held[1].token);
  await expectExclusion(late, older);
  await expectExclusion(older, late);

  // The old client takes its first permit when newer ones already hold others.
  const permits = await Promise.all(Array.from({ length: 99 }, () => late.semaphore("many", 100)));
  const last = await older.semaphore("many", 100);
  await expect(late.semaphore("many", 100, AT_ONCE)).rejects.toMatchObject(BUSY);
  await last.release();
  permits.push(await late.semaphore("many", 100, AT_ONCE));
  await expect(older.semaphore("many", 100, AT_ONCE)).rejects.toMatchObject(BUSY);
  await Promise.all(permits.map((permit) => permit.release()));

  // The old client gets a turn although the queue of the table is never empty.
  let isServed = false;
  const hog = async () => {
    while (!isServed) await (await late.lock("hot")).release();
  };
  const hogs = [hog(), hog(), hog()];
  await (await older.lock("hot")).release();
  isServed = true;
  await Promise.all(hogs);
});
