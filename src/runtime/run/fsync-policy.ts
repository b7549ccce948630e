import { DEFAULT_DISK_OPTIONS } from "../../consensus/disk/disk-options.ts";
import { type FsyncPolicy, parseFsync } from "../../foundation/base/fsync-policy.ts";

/** Parses the `fsync` option of a node, and falls back to the default policy. */
export function fsyncPolicy(text: string): FsyncPolicy {
  return parseFsync(text) ?? DEFAULT_DISK_OPTIONS.fsync;
}
