/** Programs of 0.2.0 and of this release share computed values, before and after the upgrade of their cluster. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import * as current from "../../src/client-index.ts";
import { guardKeyOf } from "../../src/foundation/base/computed-keys.ts";
import { GUARD_MS } from "../../src/library/api/computed/load-guard.ts";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

const FLAGS = { shards: "4" };
type Client = current.CremaClient;

/** Begins a load that returns `value` once `finish` is called. */
async function slowLoad(client: Client, key: string, value: unknown, options = {}, lateTags?: string[]) {
  let proceed = () => {};
  let result: Promise<unknown> | undefined;
  await new Promise<void>((begun, failed) => {
    const load = async (context) => {
      begun();
      await new Promise<void>((resolve) => {
        proceed = resolve;
      });
      if (lateTags) context.addTags(lateTags);
      return value;
    };
    result = client.getOrSet(key, load, options);
    result.catch(failed);
  });
  return () => proceed() ?? result;
}

/** What holds in both directions, at every cluster version. */
async function share(loader: Client, other: Client, name: string) {
  const options = { ttlMs: 600_000, nullTtlMs: 600_000, tags: [name] };
  await loader.getOrSet(`${name}:value`, () => ({ from: name }), options);
  expect(await other.getOrSet(`${name}:value`, () => "again", options)).toEqual({ from: name });
  await loader.getOrSet(`${name}:missing`, () => null, options);
  const finish = await slowLoad(loader, `${name}:loading`, "old", options);
  await other.invalidateTag(name);
  await finish();
  for (const key of ["value", "missing", "loading"])
    expect(await loader.getOrSet(`${name}:${key}`, () => "new", options), key).toBe("new");

  const finishOnce = await slowLoad(loader, `${name}:once`, "first");
  const waiting = other.getOrSet(`${name}:once`, () => "second");
  for (let trip = 0; trip < 10; trip++) await other.put("round trip", "");
  expect([await finishOnce(), await waiting]).toEqual(["first", "first"]);
}

/** What a load of this release gains, even against a program of 0.2.0. */
async function overtake(newer: Client, invalidations: Record<string, (key: string) => Promise<unknown>>) {
  for (const [key, invalidate] of Object.entries(invalidations)) {
    const finish = await slowLoad(newer, key, "old", {}, [key]);
    await invalidate(key);
    await finish();
    expect(await newer.getOrSet(key, () => "new"), key).toBe("new");
  }
}

it("programs of both releases read each other's values and obey each other's invalidations", async (context) => {
  const release = oldReleaseWithPlainLinks(context, "0.2.0");
  const released = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const cluster = new TestCluster();
  const old = cluster.launch(FLAGS, [], [], release);
  const { cluster: seed } = await old.untilReady();
  const connect = async ({ CremaClient }: typeof current, address: string) => {
    const client = await CremaClient.connect({ nodes: [address] });
    onTestFinished(() => client.close());
    return client;
  };
  const [newer, older] = [await connect(current, seed), await connect(released, seed)];
  await share(newer, older, "new-2");
  await share(older, newer, "old-2");
  await overtake(newer, {
    "put-2": (key) => older.put(key, "new"),
    "tag-2": (key) => older.invalidateTag(key),
    "delete-2": (key) => newer.delete(key),
  });

  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  // The first client of 0.2.0 may not have heard of the new member yet.
  const staying = await connect(released, member.ready.cluster);
  await old.terminate();
  await expect.poll(async () => (await crema(member, "upgrade")).code).toBe(0);
  const upgraded = await connect(current, member.ready.cluster);
  expect([await staying.invalidateTag("new-2"), await upgraded.invalidateTag("old-2")]).toEqual([3, 3]);
  await share(upgraded, staying, "new-3");
  await share(staying, upgraded, "old-3");
  await overtake(upgraded, {
    "put-3": (key) => staying.put(key, "new"),
    "tag-3": (key) => staying.invalidateTag(key),
    "delete-3": (key) => staying.delete(key),
  });
});

it("a program of 0.2.0 that connects in the middle of a load waits for it, and newer programs wait for its loads", async (context) => {
  const release = oldReleaseWithPlainLinks(context, "0.2.0");
  const released = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const cluster = new TestCluster();
  const ready = await cluster.launch(FLAGS).untilReady();
  await cluster.add(FLAGS);
  await cluster.untilSettled();
  const connect = async ({ CremaClient }: typeof current) => {
    const client = await CremaClient.connect({ nodes: [ready.cluster] });
    onTestFinished(() => client.close());
    return client;
  };
  const newer = await connect(current);
  const finishNewer = await slowLoad(newer, "report", "first");
  expect(await newer.contains("lease:report")).toBe(false);
  const older = await connect(released);
  const rival = vi.fn(() => "second");
  const waitingOlder = older.getOrSet("report", rival);

  const finishOlder = await slowLoad(older, "summary", "first");
  const waitingNewer = newer.getOrSet("summary", rival);
  // Both loads outlast their first guards, so each of them must have been renewed.
  await newer.put("timer", "", { ttlMs: GUARD_MS + 1_000 });
  await expect.poll(() => newer.contains("timer")).toBe(false);
  const results = await Promise.all([finishNewer(), waitingOlder, finishOlder(), waitingNewer]);
  expect(results).toEqual(["first", "first", "first", "first"]);
  expect(rival).not.toHaveBeenCalled();

  await expect(older.getOrSet("broken", () => Promise.reject(new Error("no source")))).rejects.toThrow(
    "no source",
  );
  expect(await newer.contains(guardKeyOf("broken"))).toBe(false);
});
