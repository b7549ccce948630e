/**
 * Disks that forget can let a group elect a leader without an entry that was committed. A replica that still has the entry notices at the first
 * request that reaches so far, whatever of its log it still holds, and acknowledges nothing that it does not have.
 */
import { expect, test } from "vitest";
import { OverruledError } from "../../../src/consensus/raft/overruled.ts";
import { logIndex } from "../../../src/foundation/base/ids.ts";
import { Cluster, type Host } from "./cluster.ts";
import { append } from "./messages.ts";

const LATER = { from: 2, to: 1, term: 9 };

/** A follower that holds entries 1 .. 6 as committed, all of one term; and that term. */
function follower(): { readonly host: Host; readonly at: number } {
  const cluster = Cluster.of(3);
  cluster.elect(2);
  cluster.propose("a", "b", "c", "d", "e");
  cluster.tick(1);
  const host = cluster.host(1);
  expect([host.raft.commit, host.raft.lastIndex]).toEqual([6, 6]);
  return { host, at: host.raft.term };
}

test.each([
  { how: "begins behind the last entry that agrees", previous: 4, agree: 0, differ: 1 },
  { how: "begins with entries that agree", previous: 2, agree: 2, differ: 1 },
  { how: "has none, behind an entry that is not ours", previous: 5, agree: 0, differ: 0 },
])("a leader whose request $how is not followed", ({ previous, agree, differ }) => {
  const { host, at } = follower();
  const terms = [...Array(agree).fill(at), ...Array(differ).fill(LATER.term)];
  const previousTerm = agree + differ === 0 ? LATER.term : at;
  expect(() => host.raft.step(append(LATER, [previous, previousTerm], terms))).toThrow(OverruledError);
});

test("it is noticed below the base of a log that was cut", () => {
  const { host, at } = follower();
  host.raft.compact(logIndex(6));
  expect(() => host.raft.step(append(LATER, [3, at], [9]))).toThrow(OverruledError);
});

test("what agrees is acknowledged as far as it was compared, and no further", () => {
  const { host, at } = follower();
  host.raft.step(append({ ...LATER, term: at }, [2, at], [at]));
  const answers = host.raft.ready().messages.filter(({ type }) => type === "append-response");
  expect(answers).toMatchObject([{ rejected: false, index: 3 }]);
});
