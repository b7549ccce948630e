/** What a program can do with an embedded node right after a restart, and after the loss of the majority. */
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { freePorts } from "../../support/free-ports.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

it("a lone node with a disk and a fixed port serves as soon as it is open again", async () => {
  const options = { port: (await freePorts(1))[0], dataDir: await testFolder(), shards: 2 };
  const first = await CremaNode.open(options);
  await first.put("before", "1");
  await first.close();
  const node = await CremaNode.open(options);
  onTestFinished(() => node.terminate());
  const [local, linearizable] = await Promise.all([
    node.get("before"),
    node.consistentGet("before"),
    node.put("after", "2"),
    node.eventual("notes").put("after", "2"),
    node.publish("news", "back"),
  ]);
  expect([local, linearizable]).toEqual(["1", "1"]);
});

it("the advice after a lost majority names an HTTP address, or else the calls of the program", async () => {
  const fleet = new SimulatedFleet({ shards: 1 });
  const [survivor, ...others] = await fleet.add(3);
  const { node } = survivor.life;
  await fleet.until(() => others.every(({ life }) => life.node.notReadyReason() === null));
  fleet.powerOff(...others);
  await fleet.until(() => node.notReadyReason()?.includes("crema recover") === true);
  expect(node.notReadyReason()).toContain("node.recover()");
  node.serversOpened(0, 7981);
  expect(node.notReadyReason()).toContain(`--http ${survivor.address.host}:7981`);
});
