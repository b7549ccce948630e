/**
 * What a file system or LevelDB says, in the words of a person who has to do something about it.
 */
// @public

import { CremaError } from "../../foundation/base/errors.ts";
import { isError } from "../../foundation/base/system-error.ts";

/** Whether `error`, or what caused it, means that the disk has no space left (or the user no quota). */
export function isNoSpace(error: unknown): boolean {
  for (let at = error; isError(at); at = at.cause) {
    if ("code" in at && (at.code === "ENOSPC" || at.code === "EDQUOT")) return true;
    if (/No space left on device|Disk quota exceeded/i.test(at.message)) return true;
  }
  return false;
}

const SHORTAGES: ReadonlySet<unknown> = new Set(["EMFILE", "ENFILE", "ENOMEM", "EAGAIN"]);

/**
 * Whether `error`, or what caused it, means that the system had no file descriptor or no memory to spare: that passes. Not so of a sync that
 * had begun: nobody knows what is on the disk then.
 */
export function isShortage(error: unknown): boolean {
  for (let at = error; isError(at); at = at.cause) {
    const { code, syscall } = at as NodeJS.ErrnoException;
    if (code === "LEVEL_LOCKED" || at.message.includes("IO error: lock ")) return false;
    if (SHORTAGES.has(code)) return syscall !== "fsync" && syscall !== "fdatasync";
    if (/Too many open files|Cannot allocate memory|Resource temporarily unavailable/i.test(at.message))
      return true;
  }
  return false;
}

/** `error`, met in the data directory `directory`. */
export function storeError(directory: string, error: unknown): CremaError {
  if (error instanceof CremaError) return error;
  const text = textOf(error);
  if (/LEVEL_LOCKED|already held|Resource temporarily unavailable|lock .*\/LOCK/i.test(text))
    return new CremaError(
      "CREMA_STORE_LOCKED",
      `the data directory ${directory} is in use by another process: two nodes cannot share one`,
      { cause: error },
    );
  if (isNoSpace(error))
    return new CremaError(
      "CREMA_DISK_FULL",
      `the disk of the data directory ${directory} is full: free some space and restart`,
      { cause: error, retryable: true },
    );
  if (/EROFS|EACCES|EPERM|Permission denied|Read-only file system|ENOTDIR|EEXIST/i.test(text))
    return new CremaError(
      "CREMA_STORE_UNWRITABLE",
      `the data directory ${directory} cannot be written: ${reasonOf(error)}`,
      { cause: error },
    );
  return new CremaError("CREMA_STORE_UNWRITABLE", `the data directory ${directory}: ${reasonOf(error)}`, {
    cause: error,
  });
}

/** `error`, met while the log in `directory` was read. A file that LevelDB counts on may be gone. */
export function logError(directory: string, error: unknown): CremaError {
  if (
    error instanceof CremaError ||
    !/LEVEL_CORRUPTION|Corruption|No such file or directory|missing files|does not exist/i.test(textOf(error))
  )
    return storeError(directory, error);
  return new CremaError("CREMA_STORE_DAMAGED", `the log in ${directory}: ${reasonOf(error)}`, {
    cause: error,
  });
}

/** The innermost message. */
function reasonOf(error: unknown): string {
  let at = error;
  while (isError(at) && at.cause instanceof Error) at = at.cause;
  return isError(at) ? at.message : String(at);
}

function textOf(error: unknown): string {
  let text = "";
  for (let at = error; isError(at); at = at.cause)
    text += `${"code" in at ? String(at.code) : ""} ${at.message}\n`;
  return text;
}
