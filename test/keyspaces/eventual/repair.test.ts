/** How replicas find and fetch what they have missed, on real links in virtual time. */
import { describe, expect, test } from "vitest";
import { REPAIR_INTERVAL_MS } from "../../../src/keyspaces/eventual/repair.ts";
import { Replica } from "../../../src/keyspaces/eventual/replica.ts";
import { EventualFleet, type FleetMember } from "../../sim/eventual-fleet/eventual-fleet.ts";
import { writer } from "../crdt/stamps.ts";

const ID = "vrepair";
const KEYS = 8_000;
const VALUE = "v".repeat(1_000);
const KEPT_MS = 3_600_000;

function filled(keys: number): Replica {
  const replica = new Replica(writer(1), KEPT_MS);
  for (let key = 0; key < keys; key++) {
    const record = { value: VALUE, stamp: { ms: 1, count: 0, writer: writer(1) }, expiresMs: 0 };
    replica.merge({ id: ID, key: `key:${key}`, record }, 1);
  }
  return replica;
}

function fleetOf(...replicas: readonly Replica[]): EventualFleet {
  const fleet = new EventualFleet(1, KEPT_MS);
  for (const replica of replicas) fleet.join(0, replica);
  return fleet;
}

function last({ members }: EventualFleet): FleetMember {
  return members.at(-1) as FleetMember;
}

describe("a replica", () => {
  test("that is empty gets everything from all others together, not from each", async () => {
    const fleet = fleetOf(filled(KEYS), filled(KEYS), filled(KEYS), filled(KEYS));
    await fleet.clock.runFor(REPAIR_INTERVAL_MS);
    fleet.join(0);
    const { replica, links } = last(fleet);
    expect(await fleet.clock.runUntil(() => replica.keys === KEYS, REPAIR_INTERVAL_MS)).toBe(true);
    await fleet.clock.runFor(REPAIR_INTERVAL_MS);
    expect(links.counters.bytesReceived).toBeLessThan(1.5 * KEYS * VALUE.length);
  });

  test("that nobody reaches is back as soon as somebody does, however long it was away", async () => {
    for (const awayMs of [1_000, 4_000, 9_000, 60_000]) {
      const fleet = fleetOf(filled(10), filled(10));
      await fleet.clock.runFor(REPAIR_INTERVAL_MS);
      const { eventual } = last(fleet);
      fleet.isolate(last(fleet));
      await fleet.clock.runFor(awayMs);
      void eventual.write(ID, "away", VALUE, 0, "away", { consistency: "none", timeoutMs: 1 });
      await fleet.clock.runFor(100);
      fleet.network.heal();
      const isThere = (): boolean => fleet.members[0]?.replica.get(ID, "away") !== undefined;
      expect(await fleet.clock.runUntil(isThere, REPAIR_INTERVAL_MS / 2), `away for ${awayMs} ms`).toBe(true);
    }
  });
});
