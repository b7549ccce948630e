import { expect, test } from "vitest";
import { Backlogs } from "../../../src/foundation/scheduler/backlogs.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

const MIB = 2 ** 20;

function bounded() {
  const clock = new VirtualClock();
  const backlogs = new Backlogs(clock);
  const cut = [];
  const open = (name, ...parcels) => {
    const backlog = backlogs.open(() => {
      cut.push(name);
      for (const parcel of parcels.splice(0)) backlog.remove(parcel);
    });
    for (const parcel of parcels) backlog.add(parcel);
  };
  return { clock, backlogs, cut, open };
}

const parcelOf = (mib) => ({ bytes: mib * MIB, holders: 0 });

test("a parcel counts once, however many consumers wait for it", async () => {
  const { clock, backlogs, cut, open } = bounded();
  const shared = parcelOf(60);
  for (let at = 0; at < 100; at++) open(at, shared);
  await clock.runFor(1);
  expect([backlogs.bytes, cut]).toEqual([60 * MIB, []]);
});

test("at the bound, stalled consumers are cut off before one in a burst, and before one that holds little", async () => {
  const { clock, backlogs, cut, open } = bounded();
  open("little", parcelOf(0.01));
  await clock.runFor(1_000);
  const shared = parcelOf(20);
  for (const name of ["stalled", "stalled too"]) open(name, shared);
  await clock.runFor(1_000);
  open("burst", parcelOf(50));
  await clock.runFor(1);
  expect([cut, backlogs.cutOffs]).toEqual([["stalled", "stalled too"], 2]);
});
