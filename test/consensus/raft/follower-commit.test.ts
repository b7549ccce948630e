import { expect, test } from "vitest";
import { bytesOf, Cluster, dataApplied, nodeOf } from "./cluster.ts";

const isAcknowledgement = ({ type }) => type === "append-response";

function led(voters) {
  const cluster = Cluster.of(voters, { offersCommits: true });
  return { cluster, leader: cluster.elect(1), follower: cluster.host(2) };
}

test("a follower applies an entry before its acknowledgement arrives, and reads wait for that entry", () => {
  const { cluster, leader, follower } = led(3);
  leader.raft.propose([bytesOf("a")]);
  cluster.settle(isAcknowledgement);
  expect([dataApplied(leader), dataApplied(follower)]).toEqual([[], ["a"]]);
  expect(leader.raft.readIndexWith(nodeOf(3), leader.raft.term)).toBe(follower.raft.commit);
  leader.raft.readIndex(1);
  cluster.settle(isAcknowledgement);
  expect(leader.reads).toEqual([{ context: 1, index: follower.raft.commit }]);
});

test("the leader does not announce a commit that it has offered", () => {
  const { cluster, leader } = led(3);
  leader.raft.propose([bytesOf("a")]);
  cluster.settle(isAcknowledgement);
  for (const envelope of cluster.network.splice(0)) cluster.deliver(envelope);
  expect(leader.process()).toEqual([]);
  expect(dataApplied(leader)).toEqual(["a"]);
});

test.each([1, 2])("nothing is committed before replica %i has stored the entry", (slow) => {
  const { cluster, leader, follower } = led(3);
  cluster.host(slow).persistsAtOnce = false;
  leader.raft.propose([bytesOf("a")]);
  cluster.settle(isAcknowledgement);
  expect(follower.raft.commit).toBe(1);
  cluster.host(slow).persist();
  cluster.settle(isAcknowledgement);
  expect(dataApplied(follower)).toEqual(["a"]);
});

test.each([4, 5])("a follower among %i voters waits for the leader", (voters) => {
  const { cluster, leader, follower } = led(voters);
  leader.raft.propose([bytesOf("a")]);
  cluster.settle(isAcknowledgement);
  expect(dataApplied(follower)).toEqual([]);
});

test("a heartbeat replaces a lost offer", () => {
  const { cluster, leader, follower } = led(3);
  leader.raft.propose([bytesOf("a")]);
  cluster.settle(({ type }) => type === "commit-offer");
  cluster.network = [];
  expect(dataApplied(follower)).toEqual([]);
  cluster.tick();
  expect(dataApplied(follower)).toEqual(["a"]);
});

test.each(["add-learner", "remove"])(
  "a leader that becomes the sole voter by %s reads what it had offered",
  (type) => {
    const { cluster, leader, follower } = led(2);
    leader.raft.propose([bytesOf("a")]);
    cluster.settle(isAcknowledgement);
    expect([dataApplied(leader), dataApplied(follower)]).toEqual([[], ["a"]]);
    const committed = follower.raft.commit;
    leader.raft.proposeMembership({ type: "simple", steps: [{ type, node: nodeOf(2) }] });
    expect(leader.raft.configuration.voters).toEqual([nodeOf(1)]);
    leader.raft.readIndex(1);
    cluster.settle();
    expect(leader.reads).toEqual([{ context: 1, index: committed }]);
  },
);
