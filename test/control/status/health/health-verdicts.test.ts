import { expect, test } from "vitest";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

async function threeNodes() {
  const cluster = new VirtualCluster(1);
  const start = (machine: number) => cluster.start(machine, [1, 2, 3]).node;
  const [asked, other] = [start(1), start(2), start(3)];
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  await cluster.run(10_000);
  const result = async <T>(pending: Promise<T>): Promise<T> => {
    await cluster.run(2_000);
    return pending;
  };
  return { cluster, asked, other, result };
}

test("the status of one node names another that is not ready", async () => {
  const { asked, other, result } = await threeNodes();
  other.otherClusters.bar("worker", "a clone runs");
  expect((await result(asked.view.status())).problems).toEqual(["10.0.0.2:7946 is not ready: a clone runs"]);
  other.otherClusters.bar("worker", null);
  expect((await result(asked.view.status())).problems).toBeUndefined();
});

test("a node is not safe to stop while another voter's disk is full", async () => {
  const { cluster, asked, other, result } = await threeNodes();
  expect(await result(asked.view.unsafeToStopReason())).toBeNull();
  other.standing.spaceChanged("the disk is full", false);
  await cluster.run(5_000);
  expect(await result(asked.view.unsafeToStopReason())).toContain("cannot acknowledge writes");
});
