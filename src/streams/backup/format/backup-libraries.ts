/**
 * Libraries of functions in a backup: the texts that describe them. All shards know the same ones, so they stand in the section of one shard, in
 * blocks of their own before its keys.
 */
// @public
import { SCRIPT_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { lz4Compress, lz4Decompress } from "../../../foundation/encoding/lz4.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { type BackupBlock, BLOCK_BYTES_MAX } from "./backup-codec.ts";

/** For `encodeBackupBlock`. */
export function packLibraries(sources: readonly string[]): Uint8Array {
  const writer = new ByteWriter();
  for (const source of sources) writer.latin1(source);
  return lz4Compress(writer.view());
}

/** The texts in `block`, in their order. Throws `WireError` if it is damaged. */
export function decodeBackupLibraries(block: BackupBlock): readonly string[] {
  if (block.entries !== 0) throw new WireError(`${block.entries} keys in a block of libraries`, 0);
  const reader = new ByteReader(lz4Decompress(block.packed, BLOCK_BYTES_MAX));
  const sources: string[] = [];
  while (reader.remaining > 0) sources.push(reader.latin1(SCRIPT_BYTES_MAX));
  return sources;
}
