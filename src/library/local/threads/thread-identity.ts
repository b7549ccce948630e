/**
 * Identifies a thread in 31 bits, so that a lock word names its holder and any other thread can ask the operating system
 * whether that holder still exists. Time plays no part: a slow or suspended thread is alive, and every doubt counts as
 * alive. No event loop is involved either, so the answer arrives even if the worker's parent is the thread that waits.
 *
 * - On Linux the identity is the kernel's thread id, and `/proc` is asked.
 * - Elsewhere it is the descriptor of an unlinked file, which Node.js closes when the worker has stopped running
 *   JavaScript. The size of the file distinguishes it from a later file with the same descriptor.
 */
import { closeSync, fstatSync, ftruncateSync, openSync, readlinkSync, statSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { CremaError } from "../../../foundation/base/errors.ts";
import { errorCode } from "../../../foundation/base/system-error.ts";

/** The identity of the main thread, which lives as long as the process. No worker has the thread id 0. */
const MAIN_THREAD = 0;
/** The placeholder owner of a lock whose write threw an exception. It counts as an ended thread. */
export const NO_THREAD = 2 ** 31 - 1;

const BY_DESCRIPTOR = 1 << 30;
const DESCRIPTOR_BITS = 20;
const SERIAL_MASK = 0x3ff;
const MARKER_BYTES_MIN = 1_237;

let own: number | undefined;

/** Returns this thread's identity. Throws CREMA_STORE_UNWRITABLE if a worker has neither `/proc` nor a writable temporary directory. */
export function currentThread(): number {
  own ??= threadId() === 0 ? MAIN_THREAD : (taskIdentity() ?? descriptorIdentity());
  return own;
}

/** Loads `node:worker_threads` only now, which spares a program with private stores a quarter of its import time. */
function threadId(): number {
  return process.getBuiltinModule("node:worker_threads").threadId;
}

/** Whether a thread has certainly ended. */
export function hasEnded(thread: number): boolean {
  if (thread === MAIN_THREAD || thread === NO_THREAD) return thread === NO_THREAD;
  return (thread & BY_DESCRIPTOR) === 0 ? hasTaskEnded(thread) : isMarkerClosed(thread);
}

function hasTaskEnded(thread: number): boolean {
  try {
    statSync(`/proc/self/task/${thread}`);
    return false;
  } catch (error) {
    // All threads would be missing if `/proc` itself were.
    return errorCode(error) === "ENOENT" && taskIdentity() !== null;
  }
}

/** The kernel's id of this thread, which has at most 22 bits, or null without `/proc`. */
function taskIdentity(): number | null {
  try {
    return Number(basename(readlinkSync("/proc/thread-self"))) || null;
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return null;
  }
}

/** Opens this thread's marker file, which stays open until the thread ends. */
export function descriptorIdentity(): number {
  const path = join(tmpdir(), `crema-thread-${crypto.randomUUID()}`);
  const serial = threadId() & SERIAL_MASK;
  try {
    const descriptor = openSync(path, "wx", 0o600);
    try {
      unlinkSync(path);
      ftruncateSync(descriptor, MARKER_BYTES_MIN + serial);
      if (descriptor >= 2 ** DESCRIPTOR_BITS - 1) throw new RangeError("too many files are open");
    } catch (error) {
      closeSync(descriptor);
      throw error;
    }
    return BY_DESCRIPTOR | (serial << DESCRIPTOR_BITS) | descriptor;
  } catch (cause) {
    throw new CremaError(
      "CREMA_STORE_UNWRITABLE",
      `a worker of a shared store needs /proc or a temporary file, and ${path} cannot be created: set TMPDIR`,
      { cause },
    );
  }
}

function isMarkerClosed(thread: number): boolean {
  try {
    const { size } = fstatSync(thread % 2 ** DESCRIPTOR_BITS);
    return size !== MARKER_BYTES_MIN + ((thread >>> DESCRIPTOR_BITS) & SERIAL_MASK);
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return errorCode(error) === "EBADF";
  }
}
