/** The directory of a read replica passes between earlier releases and this one. */
import { expect, it } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { redisAt, testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { LAST_RELEASE, oldRelease } from "./old-release.ts";

it(`a read replica's directory goes from ${LAST_RELEASE} to this release and back without a new copy`, async (context) => {
  const old = oldRelease(context, LAST_RELEASE);
  const source = new TestCluster().launch({ shards: "2" }, [], [], old);
  const { cluster } = await source.untilReady();
  const flags = { shards: "", port: "", "replica-of": cluster, "data-dir": await testFolder() };
  const keys: string[] = [];
  for (const [run, release] of [old, ROOT, old].entries()) {
    keys.push(`key:${run}`);
    await redisAt(source).set(`key:${run}`, `key:${run}`);
    const replica = new NodeProcess("replica", flags, [], [], release);
    context.onTestFinished(() => replica.kill());
    await replica.untilReady();
    const reader = redisAt(replica);
    await expect.poll(() => reader.mget(keys)).toEqual(keys);
    await waitUntil("the copy is stored", 10_000, async () => (await replica.status()).replica.stored);
    if (run > 0) expect(await replica.httpText("/metrics")).toContain("crema_read_replica_snapshots_total 0");
    expect(await replica.terminate()).toMatchObject({ code: 0 });
  }
});
