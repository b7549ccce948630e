/** Backup files with damage under valid checksums: in the framing, in the compressed block, and in the entries. */
import { equal } from "node:assert";
import { crc32c } from "node:zlib";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { lz4Compress, lz4Decompress } from "../../../src/foundation/encoding/lz4.ts";
import {
  BackupEntriesWriter,
  type BackupEntry,
  encodeBackupBlock,
} from "../../../src/streams/backup/format/backup-codec.ts";
import { BackupFault, BackupReader } from "../../../src/streams/backup/format/backup-reader.ts";
import { collections } from "../../storage/shard-codec/command-arbitraries.ts";
import { entry, fileParts } from "../../streams/backup/format/backup-support.ts";
import { survives } from "../inputs/checks.ts";
import { bytesOf, Dice, textOf } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const COLLECTIONS = collections();
/** The position of the first block among the parts of a file. */
const BLOCK = 2;

/** Returns how many entries the file has; undefined if it is refused. */
function read(dice: Dice, parts: readonly string[]): number | undefined {
  const input = parts.join("");
  return survives("backup", input, BackupFault, () => {
    const reader = new BackupReader({ deep: true });
    for (const chunk of dice.chunks(input)) Array.from(reader.push(chunk));
    reader.finish();
    return reader.totals.entries;
  });
}

function withChecksum(text: string): string {
  const writer = new ByteWriter();
  writer.raw(bytesOf(text));
  writer.u32(crc32c(writer.view()));
  return textOf(writer.view());
}

export const target: Target = {
  name: "backups",
  weight: 1,
  quickSeeds: 15,
  run(seed) {
    const dice = new Dice(seed);
    const entries: BackupEntry[] = [
      { key: "collection", value: dice.pick(COLLECTIONS), remainingMs: null },
      ...dice.list(5, (at) => entry(`key ${at}`, dice.bytes(100), dice.oneIn(2) ? null : 1 + dice.size(1e9))),
    ];
    const parts = fileParts([[entries], []]).map(textOf);
    equal(read(dice, parts), entries.length);
    const writer = new BackupEntriesWriter();
    for (const each of entries) writer.add(each);
    const packed = textOf(writer.pack());
    const plain = textOf(lz4Decompress(bytesOf(packed), 10_000_000));
    const withBlock = (bytes: Uint8Array) => {
      const kind = { continues: dice.oneIn(10), holdsLibraries: dice.oneIn(10) };
      const block = encodeBackupBlock({
        shard: shardId(0),
        sequence: 0,
        entries: entries.length,
        packed: bytes,
        ...kind,
      });
      return parts.with(BLOCK, textOf(block));
    };
    for (let left = 15; left > 0; left--) {
      const at = dice.nextBelow(parts.length);
      read(dice, parts.with(at, withChecksum(dice.mutate((parts[at] as string).slice(0, -4)))));
      read(dice, [dice.mutate(parts.join(""))]);
      read(dice, withBlock(bytesOf(dice.mutate(packed))));
      read(dice, withBlock(lz4Compress(bytesOf(dice.mutate(plain)))));
    }
  },
};
