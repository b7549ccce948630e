/**
 * Where a backup goes, or an archive of `crema debug`. A file is replaced, and only a file: a pipe, a device or standard output is written into.
 */
import { lstat, readlink, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { CommandFailed } from "../command-failed.ts";
import { BackupFileWriter } from "./backup-file-writer.ts";
import type { BackupSink } from "./backup-sink.ts";
import { BackupStreamWriter } from "./backup-stream-writer.ts";

/** `-`, or what the system calls standard input. */
export function isStandardInput(path: string): boolean {
  return ["-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"].includes(path);
}

/** `-`, or what the system calls standard output. */
export function isStandardOutput(path: string): boolean {
  return ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"].includes(path);
}

/**
 * `what` is written: `backup`. Throws `CommandFailed` when a file or a disk is there and `force` is not given, or when nothing can be written
 * there.
 */
export async function openTarget(path: string, force: boolean, what = "backup"): Promise<BackupSink> {
  if (isStandardOutput(path)) {
    if (process.stdout.isTTY && !force)
      throw new CommandFailed(
        "standard output is a terminal: redirect it to a file or a pipe, or add --force",
      );
    return BackupStreamWriter.toStandardOutput(what);
  }
  const found = await stat(path).catch(() => null);
  if (found?.isDirectory()) throw new CommandFailed(`${path} is a directory; specify a file`);
  if (found === null || found.isFile()) return await BackupFileWriter.open(await linkedPath(path), force);
  if (found.isBlockDevice() && !force)
    throw new CommandFailed(`${path} is a block device; use --force to overwrite it`);
  return await BackupStreamWriter.open(path, what);
}

/** Where `path` leads: a link stays, and what it names is replaced. */
async function linkedPath(path: string, links = 0): Promise<string> {
  const found = await lstat(path).catch(() => null);
  if (found === null || !found.isSymbolicLink()) return path;
  if (links === LINKS_MAX) throw new CommandFailed(`${path} is a dangling symbolic link`);
  return await linkedPath(resolve(dirname(path), await readlink(path)), links + 1);
}

const LINKS_MAX = 40;
