/** A group with one voter and a learner that keeps up: what is acknowledged is on both, and the loss of the learner stops nothing. */
import { describe, expect, test } from "vitest";
import type { MembershipChange, MembershipStep } from "../../../src/consensus/raft/configuration-change.ts";
import type { RaftMessage } from "../../../src/consensus/raft/messages.ts";
import { bytesOf, Cluster, type ClusterOptions, dataApplied, type Host, nodeOf } from "./cluster.ts";

const ELECTION_TIMEOUT_TICKS = 10;
const learn = (number: number): MembershipStep => ({ type: "add-learner", node: nodeOf(number) });
const simple = (...steps: MembershipStep[]): MembershipChange => ({ type: "simple", steps });

/** Node 1 votes, node 2 learns and holds everything. */
function pair(options: ClusterOptions = {}): { cluster: Cluster; voter: Host; standby: Host } {
  const cluster = Cluster.of(1, options);
  const standby = cluster.add(2);
  const voter = cluster.elect(1);
  voter.raft.proposeMembership(simple(learn(2)));
  cluster.settle();
  cluster.propose("before");
  expect(dataApplied(standby)).toEqual(["before"]);
  return { cluster, voter, standby };
}

function submit(host: Host, text: string): void {
  expect(host.raft.propose([bytesOf(text)]).type).toBe("proposed");
}

/** Ticks that pass until `voter` has applied `text`; Infinity when that takes very long. */
function ticksUntilApplied(cluster: Cluster, voter: Host, text: string): number {
  for (let ticks = 0; ticks < 20 * ELECTION_TIMEOUT_TICKS; ticks++) {
    cluster.settle();
    if (dataApplied(voter).includes(text)) return ticks;
    cluster.tick();
  }
  return Number.POSITIVE_INFINITY;
}

const isAppend = ({ type }: RaftMessage): boolean => type === "append-request";

describe("a sole voter with a standby", () => {
  test("commits what the standby holds, and nothing sooner", () => {
    const { cluster, voter, standby } = pair();
    submit(voter, "both");
    cluster.settle(isAppend);
    expect(voter.raft.commit).toBe(voter.raft.lastIndex - 1);
    cluster.settle();
    expect(dataApplied(voter)).toEqual(["before", "both"]);
    expect(standby.disk.entries.length).toBe(voter.disk.entries.length);
  });

  test("waits until the standby has it on its disk, not only in its memory", () => {
    const { cluster, voter, standby } = pair();
    standby.persistsAtOnce = false;
    submit(voter, "slow");
    cluster.settle();
    expect(dataApplied(voter)).toEqual(["before"]);
    standby.persist();
    cluster.settle();
    expect(dataApplied(voter)).toEqual(["before", "slow"]);
  });

  test("goes on alone within an election timeout of the last word of its standby", () => {
    const { cluster, voter } = pair();
    cluster.tick(3);
    cluster.isolate(2);
    submit(voter, "alone");
    const ticks = ticksUntilApplied(cluster, voter, "alone");
    expect(ticks).toBeGreaterThan(0);
    expect(ticks).toBeLessThanOrEqual(ELECTION_TIMEOUT_TICKS);
    submit(voter, "at once");
    expect(ticksUntilApplied(cluster, voter, "at once")).toBe(0);
  });

  test("goes on alone when the standby answers and stores nothing", () => {
    const { cluster, voter, standby } = pair();
    standby.persistsAtOnce = false;
    submit(voter, "stalled");
    expect(ticksUntilApplied(cluster, voter, "stalled")).toBeLessThanOrEqual(ELECTION_TIMEOUT_TICKS + 1);
    submit(voter, "at once");
    expect(ticksUntilApplied(cluster, voter, "at once")).toBe(0);
  });

  test("waits for a slow standby as long as that gets further", () => {
    const { cluster, voter, standby } = pair();
    standby.persistsAtOnce = false;
    for (let at = 0; at < 3 * ELECTION_TIMEOUT_TICKS; at++) {
      submit(voter, `${at}`);
      cluster.tick();
      if (at % 5 === 0) standby.persist(1);
      expect(voter.raft.commit).toBeLessThanOrEqual(standby.disk.entries.length);
    }
  });

  test("waits for the standby again as soon as that is back", () => {
    const { cluster, voter, standby } = pair();
    cluster.isolate(2);
    cluster.tick(2 * ELECTION_TIMEOUT_TICKS);
    cluster.propose("missed");
    cluster.heal();
    cluster.tick(2);
    expect(dataApplied(standby)).toEqual(["before", "missed"]);
    submit(voter, "both");
    cluster.settle(isAppend);
    expect(dataApplied(voter)).toEqual(["before", "missed"]);
    cluster.settle();
    expect(dataApplied(voter)).toEqual(["before", "missed", "both"]);
  });

  test("waits for a standby that was silent and missed nothing from the next entry on", () => {
    const { cluster, voter } = pair();
    cluster.isolate(2);
    cluster.tick(2 * ELECTION_TIMEOUT_TICKS);
    cluster.heal();
    cluster.tick(2);
    submit(voter, "both");
    cluster.settle(isAppend);
    expect(dataApplied(voter)).toEqual(["before"]);
  });

  test("waits after its own restart, when it has heard nothing of the standby yet", () => {
    const { cluster, voter, standby } = pair();
    voter.restart();
    cluster.network = [];
    cluster.elect(1);
    submit(voter, "again");
    cluster.settle(isAppend);
    expect(dataApplied(voter)).not.toContain("again");
    cluster.settle();
    expect(dataApplied(voter)).toContain("again");
    expect(dataApplied(standby)).toContain("again");
  });

  test("does not wait for a newcomer that has far to go", () => {
    const cluster = Cluster.of(1, { raft: { inflightBytesMax: 1_000, appendBytesMax: 500 } });
    const voter = cluster.elect(1);
    for (let at = 0; at < 20; at++) cluster.propose("x".repeat(300));
    cluster.add(2);
    voter.raft.proposeMembership(simple(learn(2)));
    submit(voter, "meanwhile");
    cluster.settle((message) => message.type === "append-response");
    expect(dataApplied(voter)).toContain("meanwhile");
  });

  test("does not wait for one that has said it is about to stop, until that has come back", () => {
    const { cluster, voter, standby } = pair();
    voter.raft.excuse(nodeOf(2));
    submit(voter, "its last answer");
    cluster.settle();
    cluster.isolate(2);
    submit(voter, "gone");
    expect(ticksUntilApplied(cluster, voter, "gone")).toBe(0);
    voter.raft.reportUnreachable(nodeOf(2));
    standby.restart();
    cluster.heal();
    cluster.tick(2);
    submit(voter, "back");
    cluster.settle(isAppend);
    expect(dataApplied(voter)).not.toContain("back");
  });

  test.each([0, 1, 3])(
    "waits again for one that has come back without a broken link (quiescence after %i heartbeats)",
    (quiesceAfterHeartbeats) => {
      const { cluster, voter, standby } = pair({ raft: { quiesceAfterHeartbeats } });
      cluster.tick(2 * ELECTION_TIMEOUT_TICKS);
      voter.raft.excuse(nodeOf(2));
      standby.restart();
      cluster.tick(2 * ELECTION_TIMEOUT_TICKS);
      expect(voter.raft.status().progress.get(nodeOf(2))?.inStep).toBe(true);
      expect(voter.raft.quiesced).toBe(quiesceAfterHeartbeats > 0);
      submit(voter, "back");
      cluster.settle(isAppend);
      expect(dataApplied(voter)).not.toContain("back");
    },
  );

  test("waits for a voter that became its standby from the first entry on", () => {
    const cluster = Cluster.of(2);
    const voter = cluster.elect(1);
    cluster.propose("two voters");
    voter.raft.proposeMembership(simple(learn(2)));
    submit(voter, "one voter");
    cluster.settle(isAppend);
    expect(voter.raft.configuration.voters).toEqual([nodeOf(1)]);
    expect(dataApplied(voter)).toEqual(["two voters"]);
    cluster.settle();
    expect(dataApplied(voter)).toEqual(["two voters", "one voter"]);
  });

  test("falls asleep like any other group, and wakes for the next write", () => {
    const { cluster, voter } = pair({ raft: { quiesceAfterHeartbeats: 3 } });
    cluster.tick(20);
    expect(voter.raft.quiesced).toBe(true);
    cluster.isolate(2);
    submit(voter, "after a rest");
    const ticks = ticksUntilApplied(cluster, voter, "after a rest");
    expect(ticks).toBeGreaterThan(0);
    expect(ticks).toBeLessThanOrEqual(ELECTION_TIMEOUT_TICKS);
  });
});
