/** What a node says of a group arrives as it was said. */

import { expect, test } from "vitest";
import { GROUP_REPORT, type GroupReport } from "../../../src/fleet/cluster/group-report.ts";
import { groupId } from "../../../src/foundation/base/ids.ts";
import { node, nodes } from "./virtual-group.ts";

test("a report arrives with every field it was sent with, and none too few is taken for one", () => {
  const report: GroupReport = {
    group: groupId(3),
    leader: node("a"),
    isLeader: true,
    term: 4,
    commitIndex: 5,
    applyIndex: 6,
    voters: nodes("a", "b"),
    votersOutgoing: nodes("c"),
    learners: nodes("d"),
    mapVersion: 7,
    lagging: nodes("b"),
    learning: [{ nodeId: node("d"), entriesBehind: 8, snapshot: true }],
    stateBytes: 9,
  };
  const sent = GROUP_REPORT.encode(report) as readonly unknown[];
  expect(GROUP_REPORT.decode(sent)).toEqual(report);
  expect(() => GROUP_REPORT.decode(sent.slice(0, -1))).toThrow("expected a number");
  expect(() => GROUP_REPORT.decode([...sent.slice(0, -1), -1])).toThrow("expected an integer");
});
