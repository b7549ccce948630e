import { type FsyncPolicy, parseFsync } from "../base/fsync-policy.ts";
import { DEFAULT_DISK_OPTIONS } from "../disk/disk-options.ts";

/** When the disk is synced, as the options of a node say it. */
export function fsyncPolicy(text: string): FsyncPolicy {
  return parseFsync(text) ?? DEFAULT_DISK_OPTIONS.fsync;
}
