/** A client that blocks its own event loop is named, and the cluster is not blamed. */
import { expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { requestCounts } from "../../../src/control/status/problems/counter-problems.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { openNode } from "../read-replica/sources.ts";

test("the error and the status name a client whose deadline passed while it was blocked", async () => {
  const node = await openNode();
  const client = await CremaClient.connect({ nodes: [node.clusterAddress] });
  onTestFinished(() => client.close());
  const written = client.put("key", "value", { timeoutMs: 100 });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  await expect(written).rejects.toThrow("the event loop of this client was blocked");
  await expect
    .poll(async () => (await node.status()).problemList.find(({ kind }) => kind === "client-stalled")?.text)
    .toMatch(/^client \w+ at 127\.0\.0\.1 blocks/);
});

test("such failures do not count against the node", () => {
  const meter = new RequestMeter({ nowMs: () => 0, wallMs: () => 0 });
  Object.assign(meter.counts.client, { failures: 5, stalled: 3 });
  expect(requestCounts(meter).requestsFailed).toBe(2);
});
