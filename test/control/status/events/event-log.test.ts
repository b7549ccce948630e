import { expect, test } from "vitest";
import { EVENTS_PER_TYPE_MAX, EventLog } from "../../../../src/control/status/events/event-log.ts";
import type { NodeEvent } from "../../../../src/fleet/member/node-events.ts";
import { nodeId } from "../../../../src/foundation/base/ids.ts";

const DIED: NodeEvent = {
  type: "member-died",
  nodeId: nodeId("00000000000000cc"),
  address: { host: "c", port: 1 },
};

function logOf(...records: readonly (readonly [wallMs: number, nodeId: string, event: NodeEvent])[]) {
  const log = new EventLog();
  for (const [wallMs, nodeId, event] of records) log.add({ wallMs, nodeId, event, names: {} });
  return log.all.map(({ wallMs, nodeId }) => `${nodeId}@${wallMs}`);
}

test("a death that many nodes observe is kept once, and a second death again", () => {
  expect(logOf([10, "a", DIED], [20, "b", DIED], [10, "a", DIED])).toEqual(["a@10"]);
  expect(logOf([10, "a", DIED], [900, "a", DIED], [60_000, "b", DIED])).toEqual(["b@60000", "a@900", "a@10"]);
});

test("an event of one node is kept for each node, also if its type is unknown", () => {
  const event = { type: "of-a-later-release" } as unknown as NodeEvent;
  expect(logOf([10, "a", event], [20, "b", event])).toEqual(["b@20", "a@10"]);
});

test("frequent or large events displace only older ones of their type", () => {
  const flood = (event: NodeEvent) => Array.from({ length: 500 }, (_, at) => [at + 10, "b", event] as const);
  const kept = logOf([1, "a", DIED], ...flood({ type: "ready" }));
  expect([kept.length, kept[0], kept.at(-1)]).toEqual([EVENTS_PER_TYPE_MAX + 1, "b@509", "a@1"]);
  expect(logOf(...flood({ type: "disk-full", reason: "x".repeat(10_000) }))).toEqual([
    "b@509",
    "b@508",
    "b@507",
  ]);
});
