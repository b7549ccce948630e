/** Sentinel and client ids beside a real node of 0.4.0. */
import { expect, it, onTestFinished } from "vitest";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { oldRelease } from "./old-release.ts";

async function connect(port: number) {
  const client = await RespClient.open(port);
  onTestFinished(() => client.close());
  return (line: string) => client.ask(...line.split(" "));
}

it("both releases count each other as sentinels and share CONFIG SET, and no id crosses between them", async (context) => {
  const ports = await freePorts(2);
  const cluster = new TestCluster();
  const founder = cluster.launch(
    { shards: "1", "sentinel-port": String(ports[0]) },
    [],
    [],
    oldRelease(context, "0.4.0"),
  );
  const { cluster: seed } = await founder.untilReady();
  const member = await cluster.add({ seed, "sentinel-port": String(ports[1]) });
  const [old, own, ...sentinels] = await Promise.all(
    [founder.respPort, member.respPort, ...ports].map(connect),
  );
  for (const sentinel of sentinels)
    await expect.poll(() => sentinel("INFO"), { timeout: 10_000 }).toContain("sentinels=2");

  await own("CONFIG SET notify-keyspace-events xE");
  expect(await old("CONFIG GET notify-keyspace-events")).toContain("xE");

  for (const [caller, other] of [
    [old, own],
    [own, old],
  ]) {
    await other("CLIENT SETNAME other");
    const listed = /^id=(\d+) .* crema-node=/m.exec(await caller("CLIENT LIST"))[1];
    expect(Number(listed)).toSatisfy(Number.isSafeInteger);
    for (const id of [listed, await other("CLIENT ID")]) {
      expect(await caller(`CLIENT KILL SKIPME no ID ${id}`)).toBe(0);
      await expect(caller(`CLIENT TRACKING ON REDIRECT ${id}`)).rejects.toThrow("does not exist");
    }
  }
});
