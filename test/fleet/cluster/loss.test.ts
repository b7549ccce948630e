import { describe, expect, it } from "vitest";
import type { GroupReport } from "../../../src/fleet/cluster/group-report.ts";
import { type LossSituation, lossByGoing, lossByLeaving, lossText } from "../../../src/fleet/cluster/loss.ts";
import { type GroupId, groupId, type NodeId, nodeId } from "../../../src/foundation/base/ids.ts";

const SHARD = groupId(4);

/** Nodes by letter: `abc` are three of them. */
function nodes(letters: string): NodeId[] {
  return [...letters].map((letter) => nodeId(letter.repeat(16)));
}

/** One group: its voters, and behind a slash its learners, those that lag in capitals. */
function group(text: string, id: GroupId = SHARD): GroupReport {
  const [voters = "", learners = ""] = text.split("/");
  return {
    group: id,
    leader: null,
    isLeader: false,
    term: 1,
    commitIndex: 1,
    applyIndex: 1,
    voters: nodes(voters),
    votersOutgoing: [],
    learners: nodes(learners.toLowerCase()),
    mapVersion: 1,
    lagging: nodes(
      [...learners]
        .filter((letter) => letter < "a")
        .join("")
        .toLowerCase(),
    ),
    learning: [],
    stateBytes: 2_048,
  };
}

function situation(
  report: GroupReport,
  living: string,
  node: string,
  unheard: readonly GroupId[] = [],
): LossSituation {
  const [gone] = nodes(node);
  if (gone === undefined) throw new Error("nobody goes");
  return { reports: new Map([[report.group, report]]), living: new Set(nodes(living)), node: gone, unheard };
}

describe("what is lost when a node", () => {
  it.each([
    // Voters/learners, who lives, who goes: when it goes at once, when it may hand over to somebody.
    ["abc", "abc", "a", "nothing", "nothing"],
    ["abc", "abcd", "d", "nothing", "nothing"],
    ["abc", "abd", "a", "the majority of shard 3", "nothing"],
    ["abc", "ad", "a", "the last copy of shard 3 (2 KiB)", "the last copy of shard 3 (2 KiB)"],
    ["abcde", "abc", "a", "the majority of shard 3", "nothing"],
    ["abcde", "ab", "a", "the majority of shard 3", "the majority of shard 3"],
    ["a", "ab", "a", "the last copy of shard 3 (2 KiB)", "nothing"],
    ["a/b", "ab", "a", "the majority of shard 3", "nothing"],
    ["a/B", "ab", "a", "the last copy of shard 3 (2 KiB)", "nothing"],
    ["a/b", "ab", "b", "nothing", "nothing"],
    ["a/b", "bc", "b", "the last copy of shard 3 (2 KiB)", "the last copy of shard 3 (2 KiB)"],
  ])("of %s, where %s live, %s goes: %s, or by and by: %s", (text, living, node, atOnce, inOrder) => {
    const given = situation(group(text), living, node);
    const said = (loss: ReturnType<typeof lossByGoing>) => (loss === null ? "nothing" : lossText(loss));
    expect([said(lossByGoing(given)), said(lossByLeaving(given, 1))]).toEqual([atOnce, inOrder]);
  });

  it("leaves though nobody else stays is all that it holds", () => {
    expect(lossByLeaving(situation(group("abc"), "abc", "a"), 0)).toBeNull();
    expect(lossByLeaving(situation(group("a"), "a", "a"), 0)?.lastCopies).toEqual([SHARD]);
  });

  it("is removed whose groups nobody else has: they are counted as lost", () => {
    const unheard = [groupId(6)];
    const loss = lossByLeaving(situation(group("abc"), "abc", "d", unheard), 3);
    expect(loss).toMatchObject({ halted: unheard, lastCopies: [] });
  });
});
