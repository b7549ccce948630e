/**
 * Keeps two stores out of one directory, in any threads, processes or containers of one machine. Node.js has no file
 * locks, and a process id proves nothing after a restart. A listening socket does: the system closes it with its owner.
 *
 * A contender first listens on a socket of its own in the directory, and then tries the others. Of two contenders, the
 * later one therefore finds the earlier. A socket that refuses connections is left over from a crash and is deleted.
 * On Windows, a named pipe is exclusive by itself. `node:net` is loaded late, because most stores have no directory.
 */

import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import type { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CremaError } from "../../../foundation/base/errors.ts";
import { errorCode } from "../../../foundation/base/system-error.ts";

export const LOCK_NAME = /^lock-[0-9a-f]{12}$/;
/** Systems silently truncate the path of a socket to about this length. */
const SOCKET_PATH_BYTES_MAX = 100;
/** The maximum attempts to lock. Contenders that start together may all withdraw, and retry after a random delay. */
const ATTEMPTS = 4;
const DELAY_MS_MAX = 40;

/** Returns the function that releases the lock. Rejects with CREMA_STORE_LOCKED. */
export async function lockDirectory(directory: string): Promise<() => void> {
  for (let attempt = 1; ; attempt++) {
    const release = await (process.platform === "win32" ? tryPipe(directory) : trySocket(directory));
    if (release !== null) return release;
    if (attempt === ATTEMPTS)
      throw new CremaError("CREMA_STORE_LOCKED", `the directory ${directory} is in use by another store`);
    await sleep(Math.random() * DELAY_MS_MAX);
  }
}

async function trySocket(directory: string): Promise<(() => void) | null> {
  const own = `lock-${crypto.randomUUID().slice(-12)}`;
  return withShortPath(directory, own, async (short) => {
    const server = await listen(join(short, own));
    const release = (): void => {
      server.close();
      rmSync(join(directory, own), { force: true });
    };
    let isHeld = false;
    try {
      for (const name of readdirSync(directory)) {
        if (!LOCK_NAME.test(name) || name === own) continue;
        if (await isListening(join(short, name))) return null;
        rmSync(join(directory, name), { force: true });
      }
      // Another contender may have taken this socket for a leftover, between its creation and `listen`.
      isHeld = existsSync(join(directory, own));
      return isHeld ? release : null;
    } finally {
      if (!isHeld) release();
    }
  });
}

async function tryPipe(directory: string): Promise<(() => void) | null> {
  const { createHash } = await import("node:crypto");
  const name = createHash("sha256").update(realpathSync.native(directory).toLowerCase()).digest("hex");
  try {
    const server = await listen(`\\\\.\\pipe\\crema-local-${name}`);
    return () => server.close();
  } catch (error) {
    if (errorCode(error) === "EADDRINUSE") return null;
    throw error;
  }
}

async function listen(path: string): Promise<Server> {
  const { createServer } = await import("node:net");
  // Without `exclusive`, the primary process of `node:cluster` would own the socket.
  const server = createServer((socket) => socket.destroy()).listen({ path, exclusive: true });
  await once(server, "listening");
  // A failed accept, as for lack of descriptors, leaves the socket listening and so the lock held.
  return server.on("error", () => undefined).unref();
}

/** Whether a socket has a listener. An inconclusive error, such as the full backlog of a busy owner, counts as true. */
async function isListening(path: string): Promise<boolean> {
  const { connect } = await import("node:net");
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return errorCode(error) !== "ECONNREFUSED" && errorCode(error) !== "ENOENT";
  } finally {
    socket.destroy();
  }
}

/** Calls `use` with a path of the directory that is short enough for a socket called `name`. */
async function withShortPath<Result>(
  directory: string,
  name: string,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  const fits = (path: string): boolean => Buffer.byteLength(join(path, name)) <= SOCKET_PATH_BYTES_MAX;
  if (fits(directory)) return use(directory);
  const folder = mkdtempSync(join(tmpdir(), "crema-"));
  try {
    const link = join(folder, "d");
    if (!fits(link))
      throw new Error("its path and that of the temporary directory are too long for a socket");
    symlinkSync(directory, link);
    return await use(link);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
