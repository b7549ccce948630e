/** Objects as files. The directory itself is never created: if it is missing, a volume may not be mounted, and it must not seem empty. */
import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, rmdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ObjectStore } from "../ports/object-store.ts";

export function directoryStore(root: string): ObjectStore {
  const requireRoot = async (): Promise<void> => {
    const found = await stat(root).catch(unless("ENOENT", null));
    if (found?.isDirectory() !== true) throw new Error(`the directory ${root} does not exist`);
  };
  return {
    async put(name, bytes) {
      await requireRoot();
      const path = join(root, name);
      const isNewFolder = (await mkdir(dirname(path), { recursive: true, mode: 0o700 })) !== undefined;
      const temporary = `${path}.${randomBytes(6).toString("hex")}.tmp`;
      try {
        const file = await open(temporary, "wx", 0o600);
        await file
          .writeFile(bytes)
          .then(() => file.sync())
          .finally(() => file.close());
        await rename(temporary, path);
      } catch (error) {
        await rm(temporary, { force: true });
        throw error;
      }
      await syncDirectory(dirname(path));
      if (isNewFolder) await Promise.all([dirname(dirname(path)), root].map(syncDirectory));
    },
    async get(name) {
      const bytes = await readFile(join(root, name)).catch(unless("ENOENT", null));
      if (bytes === null) await requireRoot();
      return bytes;
    },
    async list(folder) {
      const names = await readdir(join(root, folder)).catch(unless("ENOENT", null));
      if (names === null) await requireRoot();
      return names ?? [];
    },
    async delete(folder, names) {
      for (const name of names) await rm(join(root, folder, name), { force: true });
      if (folder.includes("/")) await rmdir(join(root, folder)).catch(unless("ENOTEMPTY", null));
    },
  };
}

async function syncDirectory(path: string): Promise<void> {
  // Windows cannot sync a directory.
  if (process.platform === "win32") return;
  const directory = await open(path, "r");
  await directory.sync().finally(() => directory.close());
}

function unless<Value>(code: string, value: Value): (error: NodeJS.ErrnoException) => Value {
  return (error) => {
    if (error.code === code) return value;
    throw error;
  };
}
