// @tier main-compute
/** A member without a replica reads one large value through a link that needs half a minute for it. */
import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { memberProgram } from "../../../src/sim/program.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

const VALUE = randomBytes(120_000).toString("hex");

async function distantReader() {
  const fleet = new SimulatedFleet({ shards: 1 });
  const holders = await fleet.add(3);
  const [{ life }] = await fleet.add(1, holders, { weight: 0 });
  const slowDown = () => fleet.network.limitBandwidth(life.address, 8);
  return {
    fleet,
    writer: holders[0].life.node.cache,
    reader: life.node,
    program: memberProgram(life),
    slowDown,
  };
}

test("the change stream delivers it in its first snapshot", async () => {
  const { fleet, writer, reader, slowDown } = await distantReader();
  await fleet.result(writer.put("large", VALUE));
  slowDown();
  const events = [];
  const read = async () => {
    for await (const batch of reader.changes.open()) {
      events.push(...batch.events);
      if (batch.position.isConsistent) return;
    }
  };
  await fleet.result(read(), 45_000);
  expect(events.filter(({ type }) => type === "snapshot-begin")).toHaveLength(1);
  expect(events.flatMap(({ records = [] }) => records.map(({ key }) => key))).toContain("large");
});

test("a watch gets it without asking another replica", async () => {
  const { fleet, writer, program, slowDown } = await distantReader();
  const next = program.cache.watch("large")[Symbol.asyncIterator]().next();
  await fleet.clock.runFor(2_000);
  slowDown();
  await fleet.result(writer.put("large", VALUE));
  expect((await fleet.result(next, 45_000)).value).toMatchObject({ key: "large", value: VALUE });
});
