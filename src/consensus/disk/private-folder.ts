/** Folders that hold what users store: other users of the machine cannot read them. */
// @public
import { mkdir } from "node:fs/promises";

const OWNER_ONLY = 0o700;

/** Creates `path` and its missing parents, and returns the outermost folder that is new. A folder that exists keeps its mode. */
export function makePrivateFolder(path: string): Promise<string | undefined> {
  return mkdir(path, { recursive: true, mode: OWNER_ONLY });
}
