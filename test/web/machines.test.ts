import { expect, test } from "vitest";
import { stateProblems } from "../../src/control/status/health/status-problems.ts";
import { nodeId } from "../../src/foundation/base/ids.ts";
import type { ClusterStatus } from "../../src/servers/admin/status.ts";
import { recordText } from "../../web/machine-events.ts";
import { fleetIn, troublesIn, withoutRepeatedAddress } from "../../web/remembered.ts";
import { drawnCluster } from "./drawn-cluster.ts";

/** Three machines with two workers each. `m0` is dead, and so is the first worker of `m1`. */
const drawn = drawnCluster(6, 0).status;
const state = {
  ...drawn,
  members: drawn.members.map(({ trouble: _, ...member }, at) => ({
    ...member,
    name: `m${at >> 1}`,
    state: at < 3 ? "dead" : "alive",
    worker: { machine: nodeId(String((at >> 1) + 1).repeat(16)), number: (at % 2) + 1 },
  })),
};
const status: ClusterStatus = { ...state, problemList: stateProblems(state) };

test("a problem of all workers is one problem of their machine", () => {
  expect(fleetIn(status).machines).toHaveLength(3);
  expect(troublesIn(status).map(({ text }) => text)).toEqual([
    "m0 at 10.0.0.0:7946 is dead",
    "m1/1 at 10.0.0.2:7946 is dead",
  ]);
});

test("an event of a worker is shown under the name of its machine", () => {
  const { nodeId, worker } = status.members[3];
  const record = { wallMs: 0, nodeId, machine: worker.machine, names: {}, event: { type: "leaving" } };
  expect(recordText(record, status)).toBe("m1: leaving the cluster");
});

test.each([
  ["member a:1 joined at a:1", "member a:1 joined"],
  ["without a:1 at a:1, b:1 at b:1: wait", "without a:1, b:1: wait"],
  ["member a:1 at a:1 is dead", "member a:1 is dead"],
  ["member a:1 joined at a:10", "member a:1 joined at a:10"],
])("'%s' is shown as '%s'", (text, shown) => {
  expect(withoutRepeatedAddress(text)).toBe(shown);
});
