/**
 * A client and two real nodes that share a secret, over sockets.
 */
// @tier main-timing
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient, type DisconnectedEvent, type GivenClientOptions } from "../../src/client-index.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { TestCluster } from "./harness.ts";

async function connect(options: GivenClientOptions): Promise<CremaClient> {
  const client = await CremaClient.connect(options);
  onTestFinished(() => client.close());
  return client;
}

it("works with the secret of the cluster only, and outlives the node that it was told of", async () => {
  const cluster = new TestCluster();
  const secret = new SecretFile(newKey());
  const [first, second] = await cluster.start(3, { shards: "4", ...secret.flags });
  if (first === undefined || second === undefined) throw new Error("no nodes run");
  const nodes = [first.ready.cluster];

  await expect(CremaClient.connect({ nodes })).rejects.toMatchObject({ code: "CREMA_SECRET_MISMATCH" });
  await expect(CremaClient.connect({ nodes, secret: newKey(), connectTimeoutMs: 500 })).rejects.toMatchObject(
    {
      code: "CREMA_UNREACHABLE",
      message: expect.stringContaining("different secret"),
    },
  );

  const refused = await CremaClient.create({ nodes, secret: newKey() });
  onTestFinished(() => refused.close());
  const { error } = await new Promise<DisconnectedEvent>((resolve) => refused.on("disconnected", resolve));
  expect(error).toMatchObject({ code: "CREMA_SECRET_MISMATCH" });
  await expect(refused.get("key", { timeoutMs: 60_000 })).rejects.toMatchObject({ code: error.code });

  const client = await connect({ nodes, secretFile: secret.path });
  for (let n = 0; n < 20; n++) await client.put(`key:${n}`, String(n));
  await first.kill();
  for (let n = 0; n < 20; n++) expect(await client.increment(`key:${n}`, 100)).toBe(n + 100);

  const other = await connect({ nodes: [second.ready.cluster], secretFile: secret.path });
  expect(await other.consistentGet("key:7")).toBe("107");
});

it("lets its process end after close(), although it has never connected", async () => {
  const program = `
    import { CremaClient } from "crema-node/client";
    const client = await CremaClient.create({ nodes: ["127.0.0.1:1"] });
    const put = client.put("key", "value", { timeoutMs: 3_600_000 }).catch(({ code }) => code);
    client.elect("scheduler");
    await new Promise((resolve) => client.on("disconnected", resolve));
    await client.close();
    console.log(await put, process.getActiveResourcesInfo().includes("Timeout"));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);
  expect(stdout).toBe("CREMA_CLOSED false\n");
});

it("says which option is wrong", async () => {
  const wrong = [{}, { nodes: [] }, { nodes: ["a:1"], seeds: ["a:1"] }, { nodes: ["a:b:c"] }];
  for (const options of wrong)
    await expect(CremaClient.connect(options as GivenClientOptions)).rejects.toBeInstanceOf(TypeError);
  const late = { nodes: ["127.0.0.1:1"], connectTimeoutMs: 0 };
  await expect(CremaClient.connect(late)).rejects.toBeInstanceOf(RangeError);
});
