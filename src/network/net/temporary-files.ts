/** Temporary files for data that should not stay in memory. */
// @public
import { access, constants, type FileHandle, mkdtemp, open, rm, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

const TMPFS_MAGIC = 0x01021994;
const ON_DISK = "/var/tmp";

/** Returns the directory for temporary files. Without `TMPDIR`, it avoids a /tmp in memory, whose files count against the process' limit. */
export async function temporaryDirectory(): Promise<string> {
  const usual = tmpdir();
  if (process.env.TMPDIR || usual !== "/tmp" || (await statfs(usual)).type !== TMPFS_MAGIC) return usual;
  return access(ON_DISK, constants.W_OK).then(
    () => ON_DISK,
    () => usual,
  );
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
