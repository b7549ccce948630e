import { expect, it } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { MapFollower } from "../../../src/library/client/map-follower.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

it("a listed node is asked although the other addresses would use up the time to connect", async () => {
  const cluster = new VirtualCluster(1);
  const { clock, random } = cluster;
  const listed = cluster.address(9);
  const asked = [];
  const callAddress = ({ host }, _call, _request, { timeoutMs }) => {
    asked.push(host);
    return new Promise((_, reject) =>
      clock.setTimer(timeoutMs, () => reject(new CremaError("CREMA_TIMEOUT", "no response"))),
    );
  };
  const follower = new MapFollower({
    clock,
    random,
    calls: { callAddress },
    nodes: [1, 2, 3].map((machine) => cluster.address(machine)),
    providers: [{ name: "fleet", list: async () => [listed] }],
  });
  await expect(cluster.settle(follower.begin(5_000))).rejects.toThrow("no node responded");
  follower.close();
  expect(asked[1]).toBe(listed.host);
});
