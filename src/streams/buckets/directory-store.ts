/** Objects as files. The directory itself is never created: if it is missing, a volume may not be mounted, and it must not seem empty. */
import { randomBytes } from "node:crypto";
import { link, mkdir, open, readdir, readFile, rename, rm, rmdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isIncidentalFile } from "../../foundation/base/incidental-files.ts";
import type { ObjectInfo, ObjectStore } from "../backup/object-store.ts";

export function directoryStore(root: string): ObjectStore {
  const requireRoot = async (): Promise<void> => {
    const found = await stat(root).catch(unless("ENOENT", null));
    if (found?.isDirectory() !== true) throw new Error(`the directory ${root} does not exist`);
  };
  async function write<Result>(
    name: string,
    bytes: Uint8Array,
    publish: (temporary: string, path: string) => Promise<Result>,
  ): Promise<Result> {
    await requireRoot();
    const path = join(root, name);
    const folders = name.split("/").slice(0, -1);
    // One level at a time, since a recursive call would create a root that has just disappeared.
    for (const depth of folders.keys()) {
      const folder = join(root, ...folders.slice(0, depth + 1));
      await mkdir(folder, 0o700).then(() => syncDirectory(dirname(folder)), unless("EEXIST", null));
    }
    const temporary = `${path}.${randomBytes(6).toString("hex")}.tmp`;
    try {
      const file = await open(temporary, "wx", 0o600);
      await file
        .writeFile(bytes)
        .then(() => file.sync())
        .finally(() => file.close());
      const result = await publish(temporary, path);
      await syncDirectory(dirname(path));
      return result;
    } finally {
      await rm(temporary, { force: true });
    }
  }
  async function list(folder: string): Promise<readonly string[]> {
    const names = await readdir(join(root, folder)).catch(unless("ENOENT", null));
    if (names === null) await requireRoot();
    return (names ?? []).filter((name) => !isIncidentalFile(name));
  }
  return {
    put: (name, bytes) => write(name, bytes, rename),
    create: (name, bytes) => write(name, bytes, publishIfAbsent),
    async get(name) {
      const bytes = await readFile(join(root, name)).catch(unless("ENOENT", null));
      if (bytes === null) await requireRoot();
      return bytes;
    },
    list,
    async describe(folder) {
      const objects = new Map<string, ObjectInfo>();
      for (const name of await list(folder)) {
        const found = await stat(join(root, folder, name)).catch(unless("ENOENT", null));
        if (found === null) await requireRoot();
        else if (found.isFile())
          objects.set(name, { bytes: found.size, version: `${found.size} ${found.mtimeMs}` });
      }
      return objects;
    },
    async delete(folder, names) {
      for (const name of names) await rm(join(root, folder, name), { force: true });
      if (folder.includes("/"))
        await rmdir(join(root, folder)).catch(unless("ENOTEMPTY", null)).catch(unless("ENOENT", null));
    },
  };
}

/** Publishes by a hard link, which never replaces a file, even on NFS. Renames instead on mounts that have no hard links. */
async function publishIfAbsent(temporary: string, path: string): Promise<boolean> {
  try {
    await link(temporary, path);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    // NFS repeats a request whose response was lost, which then meets its own link.
    if (code === "EEXIST") return (await stat(temporary)).nlink > 1;
    if (!["EPERM", "ENOSYS", "ENOTSUP", "EISDIR", "EINVAL"].includes(code)) throw error;
    await rename(temporary, path);
  }
  return true;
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
