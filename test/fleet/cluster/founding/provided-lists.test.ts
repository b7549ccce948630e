/** The rules of a founding from providers, message by message. The simulator's scenarios play whole fleets. */

import { expect, it } from "vitest";
import { Founding } from "../../../../src/fleet/cluster/founding/founding.ts";
import { SeedList } from "../../../../src/fleet/cluster/founding/seed-list.ts";
import { CLUSTER_VERSION_MAX } from "../../../../src/foundation/base/cluster-version.ts";
import { Random } from "../../../../src/foundation/base/random.ts";

const address = (number) => ({ host: `10.0.0.${number}`, port: 7946 });

/** Runs nodes with the given lists for 20 s, and returns who founded. `fault` may name the failure of a call. */
function founders(lists, { expected = () => 2, fault = () => null, isComplete = true } = {}) {
  const nodes = new Map();
  for (const [key, list] of Object.entries(lists)) {
    const id = key.padStart(16, "0");
    const self = { nodeId: id, boot: id, address: address(key) };
    const options = {
      bootstrap: "auto",
      bootstrapExpect: expected(Number(key)),
      foundingDelayMs: 1_000,
      shardCount: 1,
      replicationFactor: 3,
      speaks: CLUSTER_VERSION_MAX,
    };
    const seeds = new SeedList([], options.bootstrapExpect);
    seeds.replace(list.map(address), isComplete);
    const node = new Founding({
      self,
      seeds,
      mayFound: () => true,
      options,
      random: new Random(1, Number(key)),
      nowMs: 0,
    });
    nodes.set(Number(key), node);
  }
  const founded = [];
  for (let nowMs = 0; nowMs < 20_000; nowMs += 20) {
    for (const [number, node] of nodes) {
      node.advance(nowMs);
      for (const action of node.takeActions()) {
        if (action.type === "found") founded.push(number);
        if (action.type !== "call") continue;
        const to = Number(action.to.address.host.split(".")[3]);
        const failure = fault(to, action.message.type) ?? (nodes.has(to) ? null : "connect ECONNREFUSED");
        if (failure !== null) node.onFailure(action.to, failure, nowMs);
        else
          node.onAnswer(
            action.to,
            nodes.get(to).handle(action.message, null, nowMs, CLUSTER_VERSION_MAX),
            to === number,
            nowMs,
            CLUSTER_VERSION_MAX,
          );
      }
    }
  }
  return founded.sort();
}

it("different lists found together", () => {
  expect(founders({ 1: [1, 2, 3], 2: [2], 3: [] })).toEqual([1, 2, 3]);
});

it("an address that refuses connections does not block, but counts for the majority", () => {
  expect(founders({ 1: [1, 2, 3], 2: [] })).toEqual([1, 2]);
  expect(founders({ 1: [1, 2, 3, 4], 2: [] })).toEqual([]);
});

it.each(["probe prepare accept", "prepare accept", "accept"])(
  "a listed node that misses %s blocks the founding",
  (types) => {
    const fault = (to, type) => (to === 3 && types.includes(type) ? "timed out" : null);
    expect(founders({ 1: [1, 2, 3], 2: [], 3: [] }, { fault })).toEqual([]);
  },
);

it("nothing is founded by too few nodes, with different expectations, or before all providers have answered", () => {
  const lists = { 1: [1, 2], 2: [1, 2] };
  expect(founders(lists, { expected: () => 3 })).toEqual([]);
  expect(founders(lists, { expected: (number) => number })).toEqual([]);
  expect(founders(lists, { isComplete: false })).toEqual([]);
});
