/** Seed providers and invitations in a fleet that still has nodes of release 0.2.0. */
import { expect, it, onTestFinished } from "vitest";
import { CremaNode, formatAddress } from "../../src/index.ts";
import { DurableFleet } from "../integration/durability/durable-fleet.ts";
import { freePorts } from "../support/free-ports.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

it("a node joins an old cluster through a provider, and sends no invitation to an old node", async (context) => {
  const old = oldReleaseWithPlainLinks(context, "0.2.0");
  const fleet = await DurableFleet.start(1, { shards: "1" }, old);
  const { cluster, clusterId } = fleet.node(0).ready;
  const provider = { name: "test", list: async () => [cluster, `127.0.0.1:${port}`] };
  const [port, waitingPort, vacant] = await freePorts(3);
  const node = await CremaNode.open({ port, seeds: [provider], bootstrapExpect: 2 });
  onTestFinished(() => node.close());
  expect(node.clusterId).toBe(clusterId);

  const waiting = fleet.cluster.launch(
    { port: String(waitingPort), seed: `127.0.0.1:${vacant}` },
    [],
    [],
    old,
  );
  await expect.poll(() => waiting.lines.join("\n")).toContain(`127.0.0.1:${vacant} cannot be reached`);
  await expect(node.join([formatAddress({ host: "127.0.0.1", port: waitingPort })])).rejects.toMatchObject({
    code: "CREMA_CLUSTER_MISMATCH",
    message: expect.stringContaining("run 'crema join' there"),
  });
});
