/** Settings, pauses, read leases, selectors and activity reports beside a real node of 0.5.0. What that node would not obey is refused. */
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../src/index.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { oldRelease } from "./old-release.ts";

async function connect(port: number) {
  const client = await RespClient.open(port);
  onTestFinished(() => client.close());
  return (line: string) => client.ask(...line.split(" "));
}

it("a new member promises only what the old one keeps", async (context) => {
  const founder = new TestCluster().launch({ shards: "1" }, [], [], oldRelease(context, "0.5.0"));
  const { cluster: seed } = await founder.untilReady();
  const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, seeds: [seed], readLeases: true });
  onTestFinished(() => node.terminate());
  const [old, own] = await Promise.all([founder.respPort, node.respAddress.port].map(connect));

  await old("SET warm up");
  await expect.poll(() => node.peek("warm"), { timeout: 30_000 }).toBe("up");
  for (let count = 1; count <= 50; count++) {
    await old("INCR fresh");
    expect(await own("GET fresh")).toBe(`${count}`);
  }
  const metrics = await fetch(`http://127.0.0.1:${node.httpAddress.port}/metrics`);
  expect(await metrics.text()).toMatch(/^crema_leased_reads_total\S* 0$/m);
  await expect(node.config.set({ "read-leases": "yes" })).rejects.toThrow("cluster version 6");

  await own("CONFIG SET maxmemory-policy volatile-ttl cluster-enabled no");
  expect(await old("CONFIG GET maxmemory-policy")).toContain("volatile-ttl");
  await expect(own("CLUSTER INFO")).rejects.toThrow("cluster support disabled");
  await expect(node.config.set({ "cluster-enabled": "no" })).rejects.toThrow("cluster version 6");
  await expect(own("CLIENT PAUSE 1000")).rejects.toThrow("0.6.0");
  const clients = await fetch(`http://127.0.0.1:${node.httpAddress.port}/clients`);
  expect((await clients.json()).silent).toHaveLength(1);

  await expect(node.users.set("app", ["(+get ~*)"])).rejects.toThrow("a selector needs cluster version 6");
  await own("ACL SETUSER app on >pw +eval (+incr ~*)");
  await own("AUTH app pw");
  expect(await own("INCR count")).toBe(1);
  await expect(own("EVAL redis.call('incr','count') 0")).rejects.toThrow("can't run this command");
  expect(await old("GET count")).toBe("1");
});
