import { expect, test } from "vitest";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

test("a replacement names the cause and the remedy when the system group has lost its majority", async () => {
  const cluster = new VirtualCluster(1);
  const members = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3]));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  for (const member of members.slice(1)) cluster.kill(member, "power-lost");
  const { node } = cluster.start(4, [1]);
  await cluster.run(40_000);
  for (let second = 0; second < 20; second++) {
    expect(node.notReadyReason()).toMatch(/lost its majority.*2 of its 3 voters.*'crema recover'/);
    await cluster.run(1_000);
  }
});
