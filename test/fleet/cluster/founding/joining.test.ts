import { expect, test } from "vitest";
import { Joining } from "../../../../src/fleet/cluster/founding/joining.ts";
import { Listening } from "../../../../src/fleet/cluster/founding/listening.ts";
import { AddressSurvey } from "../../../../src/fleet/cluster/seeds/address-survey.ts";
import { CLUSTER_VERSION_MAX } from "../../../../src/foundation/base/cluster-version.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";
import { identity } from "../virtual-cluster.ts";

test.each([
  ["its address changes", (joining) => joining.moved()],
  ["it gets a seed", (_, survey) => survey.addSeeds([{ host: "10.0.0.9", port: 7946 }])],
])("a node founds once if %s while the decision is written to disk", async (_, interrupt) => {
  const clock = new VirtualClock();
  const self = identity(1);
  const writes = [];
  const founded = [];
  const control = {
    clusterId: null,
    found(value) {
      founded.push(value);
      control.clusterId = value.clusterId;
    },
  };
  const survey = new AddressSurvey({
    fixedSeeds: [],
    providers: [],
    clock,
    resolver: { resolve: async (address) => [address] },
    advertised: () => self.address,
    bound: self.address,
  });
  const joining = new Joining({
    identity: () => self,
    survey,
    mayFound: () => true,
    options: { bootstrap: "auto", bootstrapExpect: 0, foundingDelayMs: 0, shards: 1, replicationFactor: 3 },
    speaks: CLUSTER_VERSION_MAX,
    clock,
    listening: new Listening(clock, 100),
    random: new Random(1, 0),
    calls: { handle() {}, callAddress: () => new Promise(() => {}) },
    control,
    keepPromise: () => new Promise((resolve) => writes.push(resolve)),
    members: () => [],
    onReport() {},
  });
  joining.start();
  await clock.runFor(200);
  expect([writes.length, founded.length]).toEqual([1, 0]);

  interrupt(joining, survey);
  for (const finish of writes) finish();
  await clock.runFor(1_000);
  expect(founded).toHaveLength(1);
  joining.close();
});
