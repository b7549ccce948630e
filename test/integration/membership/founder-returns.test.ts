/**
 * The commonest accident of memory mode: the machine that founded the cluster dies and is started again by the very
 * same command, without a seed, while the others live on.
 */
// @tier long
import { expect, it } from "vitest";
import { CremaError, CremaNode, formatAddress } from "../../../src/index.ts";
import { RespClient } from "../../support/resp-client.ts";
import { crema, testFolder } from "../durability/backup-process.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { connect, untilLogged } from "../workers/machines.ts";

it("a founder that is started again answers nobody before it has joined its old cluster, under a new id", async () => {
  const cluster = new TestCluster();
  const [port, respPort] = await freePorts(2);
  const fixed = { port: String(port), "resp-port": String(respPort), "dead-grace": "2s" };
  const founder = cluster.launch(fixed);
  await founder.untilReady();
  const flags = { seed: founder.ready.cluster, "dead-grace": "2s" };
  const others = [cluster.launch(flags), cluster.launch(flags)];
  await Promise.all(others.map((node) => node.untilReady()));
  const before = await cluster.untilSettled();
  const client = await RespClient.open(others[0]?.respPort ?? 0);
  expect(await client.ask("SET", "kept", "value")).toBe("OK");

  await founder.kill();
  const again = cluster.launch(fixed);
  await again.untilReady();
  expect(again.ready.clusterId).toBe(before.clusterId);
  expect(again.ready.nodeId).not.toBe(founder.ready.nodeId);
  const direct = await RespClient.open(respPort ?? 0);
  await waitUntil("it serves what the cluster holds", 20_000, async () => {
    const answer = await direct.ask("GET", "kept");
    expect(answer).not.toBeNull();
    return answer === "value" ? true : null;
  });
  client.close();
  direct.close();
});

/** A founder at a fixed port with two further members, and one key. */
async function threeNodes(isOwnSeed = false) {
  const cluster = new TestCluster();
  const [port, httpPort] = (await freePorts(2)).map(String);
  const fixed = { port, "http-port": httpPort, ...(isOwnSeed ? { seed: `127.0.0.1:${port}` } : {}) };
  const [founder] = await cluster.start(1, fixed);
  const others = await Promise.all([cluster.add(), cluster.add()]);
  await cluster.untilSettled();
  await (await connect(founder)).ask("SET", "kept", "value");
  return { cluster, fixed, founder, others };
}

it.each([false, true])(
  "a founder waits for silent members, and founds anew once they are gone (its own seed: %s)",
  async (isOwnSeed) => {
    const { cluster, fixed, founder, others } = await threeNodes(isOwnSeed);
    await founder.kill();
    for (const other of others) other.signal("SIGSTOP");
    const again = cluster.launch(fixed);
    await untilLogged(again, "--bootstrap force");
    expect((await fetch(`http://127.0.0.1:${fixed["http-port"]}/kv/kept`)).status).toBe(503);
    for (const other of others) other.signal("SIGCONT");
    await again.untilReady();
    expect(await again.httpText("/kv/kept")).toBe("value");

    await Promise.all(cluster.running.map((node) => node.kill()));
    expect((await cluster.launch(fixed).untilReady()).clusterId).not.toBe(founder.ready.clusterId);
  },
);

it("a node with another preset at a dead member's address does not join, but the member itself does", async () => {
  const { cluster, fixed, founder, others } = await threeNodes();
  expect(await crema(founder, "config", "set", "preset", "store")).toMatchObject({ code: 0 });
  await founder.kill();
  const elsewhere = ["env", `XDG_STATE_HOME=${await testFolder()}`];
  for (const [flags, via] of [
    [{ preset: "cache" }, []],
    [{}, elsewhere],
  ]) {
    const stranger = cluster.launch({ ...fixed, ...flags }, [], via);
    expect(await stranger.exited).toMatchObject({ code: 2 });
    await untilLogged(stranger, "expects a member at this address, but has the preset store");
  }
  expect((await cluster.launch(fixed).untilReady()).clusterId).toBe(founder.ready.clusterId);
  expect(await others[0].httpText("/kv/kept")).toBe("value");
});

it("a node is made to join by command only while it is alone and was never written to", async () => {
  const first = await CremaNode.open({ port: 0, gossip: "local" });
  const second = await CremaNode.open({ port: 0, gossip: "local" });
  const third = await CremaNode.open({ port: 0, gossip: "local" });
  try {
    const seed = `127.0.0.1:${first.clusterAddress.port}`;
    const idBefore = second.nodeId;
    await second.join([seed]);
    expect(second.clusterId).toBe(first.clusterId);
    expect(second.nodeId).not.toBe(idBefore);
    await second.waitUntilReady(20_000);
    await second.put("key", "value");
    expect(await first.consistentGet("key")).toBe("value");
    await second.join([seed]);

    await third.put("mine", "precious");
    const refused = await third.join([seed]).then(
      () => null,
      (error: unknown) => error,
    );
    expect(refused).toBeInstanceOf(CremaError);
    const message = expect.stringMatching(/last copy of shard \d+ \(\d+ bytes\): save the data/);
    expect(refused).toMatchObject({ code: "CREMA_CLUSTER_MISMATCH", message });
    const [free] = await freePorts(1);
    const nobody = third.join([`127.0.0.1:${free}`], 1_000, { force: true });
    await expect(nobody).rejects.toMatchObject({ code: "CREMA_UNREACHABLE" });
    expect(await third.consistentGet("mine")).toBe("precious");
    await expect(
      second.join([formatAddress(third.clusterAddress)], 1_000, { force: true }),
    ).rejects.toMatchObject({
      message: expect.stringContaining("has other members"),
    });

    await third.join([seed], 20_000, { force: true });
    expect(third.clusterId).toBe(first.clusterId);
    expect(await third.consistentGet("mine")).toBeNull();
    expect(await third.consistentGet("key")).toBe("value");
  } finally {
    await Promise.all([first, second, third].map((node) => node.close()));
  }
});
