import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";

it("a log calls members by their names, and keeps their ids in a field", async () => {
  const entries = [];
  const lines: string[] = [];
  const hooks = { onLogEntry: (entry) => entries.push(entry), onLog: (_level, line) => lines.push(line) };
  const first = await CremaNode.open({ port: 0, shards: 1, name: "first" }, hooks);
  onTestFinished(() => first.terminate());
  const second = await CremaNode.open({ port: 0, name: "second", seeds: [first.clusterAddress] });
  await first.drain(second.nodeId);
  await second.close();

  const entryOf = (type: string) =>
    waitUntil(type, 10_000, () => entries.find(({ event }) => event?.type === type));
  const nodes = { [second.nodeId]: "second" };
  expect(await entryOf("member-joined")).toMatchObject({
    message: expect.stringMatching(/^member second joined/),
    nodes,
  });
  expect(await entryOf("member-left")).toMatchObject({
    message: expect.stringMatching(/^member second at/),
    nodes,
  });
  expect(lines).toEqual(entries.filter(({ level }) => level !== undefined).map(({ message }) => message));
  expect(lines.join("\n")).toContain("second");
  expect(lines.join("\n")).not.toContain(second.nodeId);
});
