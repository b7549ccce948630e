/** Nodes of the last release confirm the replica of a new one, and answer its client's reads of any age. */
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { TestCluster } from "../integration/harness.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { LAST_RELEASE, oldRelease } from "./old-release.ts";

const FLAGS = { shards: "2" };

it(`a node among those of ${LAST_RELEASE} reads locally, until they are gone`, async (context) => {
  const cluster = new TestCluster();
  const first = cluster.launch(FLAGS, [], [], oldRelease(context));
  const { cluster: seed } = await first.untilReady();
  const client = await CremaClient.connect({ nodes: [seed] });
  onTestFinished(() => client.close());
  await client.put("key", "value");
  expect(await client.get("key", { allowStale: true })).toBe("value");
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
