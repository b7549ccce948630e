/** Nodes of the last release confirm the replica of a new one. */
import { expect, it } from "vitest";
import { redisAt } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { LAST_RELEASE, oldRelease } from "./old-release.ts";

const FLAGS = { shards: "2" };

it(`a node among those of ${LAST_RELEASE} reads locally, until they are gone`, async (context) => {
  const cluster = new TestCluster();
  const first = cluster.launch(FLAGS, [], [], oldRelease(context));
  const { cluster: seed } = await first.untilReady();
  await redisAt(first).set("key", "value");
  await cluster.launch({ seed, ...FLAGS }, [], [], oldRelease(context)).untilReady();
  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  await waitUntil("the replica answers by itself", 10_000, async () => {
    expect(await member.httpText("/kv/key?consistency=local")).toBe("value");
    return /^crema_local_reads_total [1-9]/m.test(await member.httpText("/metrics"));
  });

  await Promise.all(cluster.running.filter((node) => node !== member).map((node) => node.kill()));
  await waitUntil("local reads are refused", 20_000, async () => {
    const { status } = await fetch(`http://${member.ready.http}/kv/key?consistency=local`);
    return status === 503;
  });
  expect(await member.httpText("/kv/key?consistency=stale")).toBe("value");
});
