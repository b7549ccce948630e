/** Temporary files for data that should not stay in memory. */
// @public
import { access, constants, type FileHandle, mkdtemp, open, rm, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const TMPFS_MAGIC = 0x01021994;
const ON_DISK = "/var/tmp";
const MEBIBYTE = 1_024 ** 2;

/**
 * The room that temporary files leave on their disk. A data directory may share that disk. By default, the kubelet evicts pods below 10% of
 * it, and below 15% if it also has the images.
 */
export const FREE_SPACE_MIN: { readonly bytes: number; readonly share: number } = Object.freeze({
  bytes: 512 * MEBIBYTE,
  share: 1 / 6,
});

/** Returns the directory for temporary files. Without `TMPDIR`, it avoids a /tmp in memory, whose files count against the process' limit. */
export async function temporaryDirectory(): Promise<string> {
  const usual = tmpdir();
  if (process.env.TMPDIR || usual !== "/tmp" || (await statfs(usual)).type !== TMPFS_MAGIC) return usual;
  return access(ON_DISK, constants.W_OK).then(
    () => ON_DISK,
    () => usual,
  );
}

/** Rejects if the disk for temporary files would have less than `min` free after `bytes` more. */
export async function expectTemporarySpace(bytes: number, min = FREE_SPACE_MIN): Promise<void> {
  const directory = await temporaryDirectory();
  const { bavail, blocks, frsize } = await statfs(directory);
  const keptBytes = Math.max(min.bytes, min.share * blocks * frsize);
  if (bavail * frsize - bytes < keptBytes)
    throw new Error(`temporary files must leave ${Math.ceil(keptBytes / MEBIBYTE)} MiB free in ${directory}`);
}

/** Opens an unlinked temporary file, which disappears however this process ends. */
export async function openUnlinkedFile(): Promise<FileHandle> {
  const folder = await mkdtemp(join(await temporaryDirectory(), "crema-backup-"));
  try {
    return await open(join(folder, "buffer"), "w+", 0o600);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
