/** Folders that hold what users store: other users of the machine cannot read them. */
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";

const OWNER_ONLY = 0o700;

/** Makes `path`, and the folders that lead there as the system makes any. One that is there stays as it is. */
export async function makePrivateFolder(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await mkdir(path, { recursive: true, mode: OWNER_ONLY });
}
