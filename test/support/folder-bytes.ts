/** The size of a folder whose files may come and go while it is measured. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** Returns the bytes of all files in `folder` and its subfolders. */
export function folderBytes(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    bytes += entry.isDirectory() ? folderBytes(path) : (statSync(path, { throwIfNoEntry: false })?.size ?? 0);
  }
  return bytes;
}
