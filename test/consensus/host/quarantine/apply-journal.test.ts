import { expect, it } from "vitest";
import { ApplyJournal } from "../../../../src/consensus/host/quarantine/apply-journal.ts";
import { VirtualJournal } from "../../../../src/sim/virtual-journal.ts";

const MARK = { group: 3, index: 70, step: 0, skips: 0 };

/** A process starts, marks, and dies. */
function dieAt(disk, mark) {
  new ApplyJournal(disk.open()).mark(mark);
}

const deaths = (disk, environment?) => new ApplyJournal(disk.open(environment)).deathsIn(3);

it("counts each death at an entry once, however often the journal is opened", () => {
  const disk = new VirtualJournal();
  dieAt(disk, MARK);
  dieAt(disk, { ...MARK, index: 12 });
  dieAt(disk, { ...MARK, step: 5 });
  const expected = [
    { ...MARK, index: 12, count: 1 },
    { ...MARK, step: 5, count: 2 },
  ];
  expect([deaths(disk), deaths(disk)]).toEqual([expected, expected]);
});

it("counts nothing for a process that is killed between entries", () => {
  const disk = new VirtualJournal();
  const journal = new ApplyJournal(disk.open());
  journal.mark(MARK);
  journal.clear();
  expect(deaths(disk)).toEqual([]);
});

it("starts counting anew after a skip, and in another environment", () => {
  const disk = new VirtualJournal();
  dieAt(disk, MARK);
  dieAt(disk, { ...MARK, skips: 1 });
  expect(deaths(disk)).toMatchObject([{ skips: 1, count: 1 }]);
  expect(deaths(disk, "a larger heap")).toEqual([]);
});

it("ignores a mark that is torn at any byte", () => {
  for (let at = 0; at < 9; at++) {
    const disk = new VirtualJournal();
    dieAt(disk, MARK);
    const file = disk.open();
    file.write(Uint8Array.of(file.read()[at] ^ 0x41), at);
    expect(deaths(disk)).toEqual([]);
  }
});
