/** Damaged snapshots with valid checksums. One is refused with a clear error, or gives a shard that is consistent with itself. */
import { deepStrictEqual, equal } from "node:assert";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { crc32 } from "../../../src/foundation/encoding/crc32.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { decodeSnapshotChunk, encodeSnapshotChunk } from "../../../src/storage/shard-codec/snapshot-codec.ts";
import { loaded, slicesOf, variedShard } from "../../storage/shard/snapshot/varied-shard.ts";
import { survives } from "../inputs/checks.ts";
import { Dice } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const WORDS = ["\0", "\x01", "\x03", "\x0f", "\x08", "\x10", "\x80\x80\x01", `${"\xff".repeat(7)}\x0f`];

function mutated(dice: Dice, bytes: Uint8Array): Buffer {
  if (!dice.oneIn(2)) return Buffer.from(dice.mutate(Buffer.from(bytes).toString("latin1"), WORDS), "latin1");
  // Lengths stay right, so the damage reaches further.
  const changed = Buffer.from(bytes);
  changed[dice.nextBelow(changed.length)] ^= 1 << dice.nextBelow(8);
  return changed;
}

function damaged(dice: Dice, slice: Buffer): Buffer {
  if (dice.oneIn(4)) {
    const changed = Buffer.concat([Buffer.alloc(4), mutated(dice, slice.subarray(4))]);
    changed.writeUInt32BE(crc32(changed, 4));
    return changed;
  }
  const { sequence, records } = decodeSnapshotChunk(slice);
  const writer = new ByteWriter();
  encodeSnapshotChunk(writer, {
    sequence,
    records: records.map((each) =>
      each.type === "block" ? { ...each, bytes: mutated(dice, each.bytes) } : each,
    ),
  });
  return Buffer.from(writer.view());
}

function check(slices: Buffer[]): void {
  let machine: ReturnType<typeof loaded>;
  try {
    machine = loaded(slices);
  } catch (error) {
    if (error instanceof WireError || (error instanceof CremaError && error.code === "CREMA_PROTOCOL"))
      return;
    throw error;
  }
  const expected = [machine.digest(), machine.accountedBytes];
  for (const form of ["blocks", "entries"]) {
    const copy = loaded(slicesOf(machine, form));
    deepStrictEqual([copy.digest(), copy.accountedBytes], expected);
  }
}

export const target: Target = {
  name: "snapshots",
  weight: 1,
  quickSeeds: 20,
  run(seed) {
    const dice = new Dice(seed);
    const { machine } = variedShard(1 + dice.size(60));
    const slices = slicesOf(machine, "blocks", 1 + dice.size(2_000));
    equal(loaded(slices).digest(), machine.digest());
    for (let left = 100; left > 0; left--) {
      const at = dice.nextBelow(slices.length);
      const changed = damaged(dice, slices[at]);
      survives(`slice ${at}`, changed.toString("latin1"), null, () => check(slices.with(at, changed)));
    }
  },
};
