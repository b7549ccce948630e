/** The `Files` port on a folder of the file system. */
import { createReadStream } from "node:fs";
import { open, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncFolder } from "../../consensus/disk/checkpoint-files.ts";
import { makePrivateFolder } from "../../consensus/disk/private-folder.ts";
import { storeError } from "../../consensus/disk/store-error.ts";
import type { Files } from "../../library/read-replica/files.ts";

const READ_BYTES = 1024 * 1024;

/** Creates the folder if it is missing. The methods reject with CREMA_DISK_FULL, CREMA_STORE_UNWRITABLE and the like. */
export async function openFolderFiles(path: string): Promise<Files> {
  const fail = (error: unknown): never => {
    throw storeError(path, error);
  };
  await makePrivateFolder(path)
    .then(() => syncFolder(dirname(path)))
    .catch(fail);
  return {
    path,
    list: () => readdir(path).catch(fail),
    async *read(name) {
      try {
        yield* createReadStream(join(path, name), { highWaterMark: READ_BYTES });
      } catch (error) {
        fail(error);
      }
    },
    append: (name, bytes) => append(path, name, bytes).catch(fail),
    rename: (name, newName) =>
      rename(join(path, name), join(path, newName))
        .then(() => syncFolder(path))
        .catch(fail),
    remove: (name) => rm(join(path, name), { force: true }).catch(fail),
  };
}

async function append(path: string, name: string, bytes: Uint8Array): Promise<void> {
  const file = await open(join(path, name), "a", 0o600);
  try {
    const isNew = (await file.stat()).size === 0;
    await file.appendFile(bytes);
    await file.datasync();
    if (isNew) await syncFolder(path);
  } finally {
    await file.close();
  }
}
