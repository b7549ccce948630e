/** Files that file systems, desktops and version control put into any directory. They are never Crema's, and never make a directory foreign. */

const NAMES: ReadonlySet<string> = new Set([
  ...["lost+found", ".snapshot", ".snapshots", ".zfs", "$recycle.bin", "system volume information"],
  ...[".ds_store", ".fseventsd", ".spotlight-v100", ".trashes", ".directory", "thumbs.db", "desktop.ini"],
  ...[".gitkeep", ".keep", ".gitignore", "cachedir.tag"],
]);

/** Begins the name of a node's note in the state folder, which may later become a data directory. @see former-cluster-file.ts */
export const FORMER_CLUSTER_PREFIX = "cluster-at-";

/** The file in which a member notes its peers. A data directory has it once its node has belonged to a cluster. */
export const MEMBER_NOTES = "members.json";

/** Whether `name` is a system's or tool's file, such as `.DS_Store`. macOS keeps the attributes of `x` in `._x` on foreign volumes. */
export function isIncidentalFile(name: string): boolean {
  return NAMES.has(name.toLowerCase()) || name.startsWith("._");
}
