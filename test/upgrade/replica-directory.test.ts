/** The directory of a read replica passes between earlier releases and this one. */
import { expect, it } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { redisAt, testFolder } from "../integration/durability/backup-process.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { ends } from "../support/amount.ts";
import { oldRelease, releasesSince } from "./old-release.ts";

it.for(ends(releasesSince("0.3.0")))(
  "a read replica's directory of %s opens without a new copy, and again in the last release",
  async (name, context) => {
    const [old, last] = [oldRelease(context, name), oldRelease(context)];
    const sourceFlags = {
      shards: "2",
      port: String((await freePorts(1))[0]),
      "data-dir": await testFolder(),
    };
    const launchSource = (folder: string) => new TestCluster().launch(sourceFlags, [], [], folder);
    let source = launchSource(old);
    const { cluster } = await source.untilReady();
    const flags = { shards: "", port: "", "replica-of": cluster, "data-dir": await testFolder() };
    const keys: string[] = [];
    for (const [run, release] of [old, ROOT, last].entries()) {
      if (run === 1) {
        await source.terminate();
        source = launchSource(ROOT);
        await source.untilReady();
      }
      keys.push(`key:${run}`);
      await redisAt(source).set(`key:${run}`, `key:${run}`);
      const replica = new NodeProcess("replica", flags, [], [], release);
      context.onTestFinished(() => replica.kill());
      await replica.untilReady();
      const reader = redisAt(replica);
      await expect.poll(() => reader.mget(keys)).toEqual(keys);
      await waitUntil("the copy is stored", 10_000, async () => (await replica.status()).replica.stored);
      if (run > 0)
        expect(await replica.httpText("/metrics")).toContain("crema_read_replica_snapshots_total 0");
      expect(await replica.terminate()).toMatchObject({ code: 0 });
    }
  },
);
