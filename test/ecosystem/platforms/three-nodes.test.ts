/** The smoke test of a platform: the packaged programs form a cluster. */
// @tier main-timing
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { TestCluster } from "../../integration/harness.ts";
import { RespClient } from "../../support/resp-client.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";

it.each(["without", "with"])(
  "three nodes %s a secret serve all ports, also after one is killed",
  async (kind) => {
    const secret = kind === "with" ? new SecretFile(newKey()) : null;
    const flags = secret?.flags ?? {};
    const cluster = new TestCluster();
    const [first, second] = await cluster.start(2, flags);
    const third = await cluster.add({ ...flags, "data-dir": join(await testFolder(), "data") });
    await cluster.untilSettled();

    const redis = await RespClient.open(second.respPort);
    onTestFinished(() => redis.close());
    const client = await CremaClient.connect({ nodes: [third.ready.cluster], secretFile: secret?.path });
    onTestFinished(() => client.close());
    // Longer than one read of a socket.
    const value = "0123456789".repeat(30_000);
    await client.put("key", value);
    expect(await redis.ask("EVAL", "return redis.call('get', KEYS[1])", "1", "key")).toBe(value);

    await first.kill();
    await expect.poll(() => redis.send("SET", "other", "written")).toBe("OK");
    await expect.poll(async () => (await fetch(`http://${third.ready.http}/kv/key`)).text()).toBe(value);
    // Node.js and V8 print warnings about deprecated interfaces and unknown flags beside the log.
    expect(cluster.nodes.flatMap(({ lines }) => lines).filter((line) => !line.startsWith("{"))).toEqual([]);
  },
);

it("workers take over the free ports that their parent has reserved", async () => {
  const machine = new TestCluster().launch({ workers: "2", shards: "2" });
  await machine.untilReady();
  const redis = await RespClient.open(machine.respPort);
  onTestFinished(() => redis.close());
  expect(await redis.ask("PING")).toBe("PONG");
});
