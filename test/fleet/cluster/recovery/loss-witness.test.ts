import { expect, test } from "vitest";
import { LossWitness } from "../../../../src/fleet/cluster/recovery/loss-witness.ts";
import { SeedPoller } from "../../../../src/fleet/cluster/seeds/seed-poller.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { resolveNodeOptions } from "../../../../src/foundation/config/options.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

const [SURVIVOR, LOST] = ["10.0.0.1", "10.0.0.2"];
const NAMES = { survivor: SURVIVOR, lost: LOST };
const at = (host: string) => ({ host, port: 7946 });

/** Returns a function that lets the provider answer with `list` for some seconds, and then gets the objection. The period is 10 s. */
function witnessOf(coordinator = SURVIVOR, lost = LOST) {
  const clock = new VirtualClock();
  const provider = { name: "test", list: async () => [] };
  const poller = new SeedPoller({
    providers: [provider],
    port: 7946,
    clock,
    random: new Random(1, 2),
    onChange() {},
    log() {},
  });
  poller.setPace("slow");
  const witness = new LossWitness({
    periodMs: 10_000,
    poller,
    resolver: { resolve: async ({ host }) => (host in NAMES ? [at(NAMES[host])] : []) },
    calls: { handle() {} },
    map: () => null,
  });
  const vote = () => witness.vote({ coordinator: at(coordinator), lost: [at(lost)] });
  return async (seconds: number, list) => {
    provider.list = Array.isArray(list) ? async () => list : list;
    await vote();
    await clock.runUntil(() => false, seconds * 1_000);
    return (await vote()).objection;
  };
}

test.each([
  ["lists the machine", [SURVIVOR, LOST], 3],
  ["fails", () => Promise.reject(new Error("throttled")), 3],
  ["hangs", () => new Promise(() => {}), 5],
])("the period starts again if the provider %s", async (_, list, seconds) => {
  const after = witnessOf();
  expect(await after(15, [SURVIVOR])).toBeNull();
  expect(await after(seconds, list)).not.toBeNull();
  expect(await after(9, [SURVIVOR])).not.toBeNull();
  expect(await after(20, [SURVIVOR])).toBeNull();
});

test("answers at the slow pace do not cover a period", async () => {
  expect(await witnessOf()(300, [SURVIVOR])).toContain("do not cover");
});

test.each([
  [["survivor"], SURVIVOR, LOST, null],
  [["survivor"], "survivor", "deleted", null],
  [["survivor", "lost"], SURVIVOR, LOST, "has listed 10.0.0.2"],
  [[SURVIVOR, LOST], "survivor", "lost", "has listed lost"],
  [["survivor", "deleted"], SURVIVOR, LOST, "does not resolve"],
  [[SURVIVOR, LOST], "survivor", "deleted", "does not resolve"],
  [["192.168.0.1", "192.168.0.2"], SURVIVOR, LOST, "does not list the surviving"],
  [[], SURVIVOR, LOST, "does not list the surviving"],
])(
  "the list %j, when %s has lost %s, gives the objection: %s",
  async (list, coordinator, lost, objection) => {
    expect(await witnessOf(coordinator, lost)(15, list)).toEqual(
      objection && expect.stringContaining(objection),
    );
  },
);

test.each([
  [{ seeds: ["file:seeds"], autoRecoverMs: 0 }, "needs autoRecoverMs"],
  [{ seeds: [SURVIVOR] }, "needs a seed provider"],
  [{ seeds: ["file:seeds", "mdns:crema"] }, "cannot use mdns"],
])("trustSeedProvider is refused with %j", (options, message) => {
  expect(() => resolveNodeOptions({ trustSeedProvider: true, autoRecoverMs: 5_000, ...options })).toThrow(
    message,
  );
});
