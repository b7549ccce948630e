import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { nearestZone, ZoneFinder } from "../../../src/library/client/zone-finder.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

test.each([
  [{ a: 0.9, b: 0.2, c: 1.1 }, "b"],
  [{ a: 60, b: 62, c: 61 }, ""],
  [{ a: 0.05, b: 0.1 }, ""],
  [{ a: Number.POSITIVE_INFINITY, b: 30, c: 60 }, "b"],
  [{ a: Number.POSITIVE_INFINITY }, ""],
])("of the round trips %j the nearest zone is %j", (distances, zone) => {
  expect(nearestZone(Object.entries(distances).map(([zone, ms]) => ({ zone, ms })))).toBe(zone);
});

test("a client measures only where there are zones to choose from, is not delayed by a dead member, and measures again", async () => {
  const cluster = new VirtualCluster(1);
  const clock = cluster.clock.process();
  const roundTripsMs = { a1: 1, a2: null, b1: 20 };
  let calls = 0;
  const call = (member: string) =>
    new Promise<void>((resolve, reject) => {
      calls++;
      const ms = roundTripsMs[member];
      clock.setTimer(ms ?? 1_000, () => (ms ? resolve() : reject(new CremaError("CREMA_TIMEOUT", "dead"))));
    });
  const mapOf = (...ids: string[]) => ({
    members: ids.map((nodeId) => ({ nodeId, zone: nodeId[0], state: "alive" })),
  });
  const finder = new ZoneFinder({ clock, random: new Random(1, 2), call });

  finder.follow(mapOf("a1", "a2"));
  await cluster.run(100_000);
  expect([finder.zone, calls]).toEqual(["", 0]);
  finder.follow(mapOf("a1", "a2", "b1"));
  await cluster.run(200);
  expect(finder.zone).toBe("a");
  roundTripsMs.a1 = 50;
  await cluster.run(61_000);
  expect(finder.zone).toBe("b");
  finder.close();
});
