/** The name of a client among the owners of locks, in virtual time. */
import { expect, it } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { SharedCache } from "../../library/api/shared-cache.ts";
import { newClient } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

it("a lock still names its holder after that client has lost its connections", async () => {
  const cluster = new VirtualCluster(5);
  const { node } = cluster.start(1, [], { shards: 1 });
  await cluster.until(() => cluster.ready, 10_000);
  const client = newClient(cluster, 8, [cluster.address(1)], undefined, "billing");
  await cluster.settle(client.connect(5_000));
  await cluster.settle(new SharedCache(client).lock("invoice", { ttlMs: 60_000 }));
  const owner = async () => (await cluster.settle(node.activity.locks(""))).locks[0].holders[0].owner;
  expect(await owner()).toMatchObject({ name: "billing" });
  expect(await owner()).not.toHaveProperty("isDisconnected");
  client.abandon(new CremaError("CREMA_CLOSED", "the program has died"));
  await cluster.run(1_000);
  expect(await owner()).toMatchObject({ name: "billing", isDisconnected: true });
});
