import { DEFAULT_DISK_OPTIONS } from "../../consensus/disk/disk-options.ts";
import { type FsyncPolicy, parseFsync } from "../../foundation/base/fsync-policy.ts";

/** When the disk is synced, as the options of a node say it. */
export function fsyncPolicy(text: string): FsyncPolicy {
  return parseFsync(text) ?? DEFAULT_DISK_OPTIONS.fsync;
}
