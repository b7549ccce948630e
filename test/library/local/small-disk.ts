/** A disk that can fill up. Like a real one, it allocates blocks and writes as much as fits. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";

const BLOCK_BYTES = 4_096;
const { writeSync } = fs;
const rounded = (bytes: number) => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

/** Lets the files in `directory` take only the blocks that they have now, until {@link freeDisk}. */
export function fillDisk(directory: string): void {
  const usedBytes = () =>
    fs
      .readdirSync(directory)
      .reduce((sum, name) => sum + rounded(fs.statSync(join(directory, name)).size), 0);
  const capacity = usedBytes();
  fs.writeSync = (descriptor, bytes, offset, length, position) => {
    if (position === undefined) return writeSync(descriptor, bytes, offset, length);
    let room = rounded(fs.fstatSync(descriptor).size) - position;
    if (room < length) room += capacity - usedBytes();
    if (room <= 0) throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    return writeSync(descriptor, bytes, offset, Math.min(length, room), position);
  };
  syncBuiltinESMExports();
}

export function freeDisk(): void {
  fs.writeSync = writeSync;
  syncBuiltinESMExports();
}
