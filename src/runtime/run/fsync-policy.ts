import { type FsyncPolicy, parseFsync } from "../../foundation/base/fsync-policy.ts";
import { DEFAULT_DISK_OPTIONS } from "../../storage/disk/disk-options.ts";

/** When the disk is synced, as the options of a node say it. */
export function fsyncPolicy(text: string): FsyncPolicy {
  return parseFsync(text) ?? DEFAULT_DISK_OPTIONS.fsync;
}
