/**
 * The unit in which a file system counts its blocks. That is `frsize`, which older releases of Node.js do not tell; `bsize` is the size of
 * a good transfer. Mostly both are the same. On the folders that containers get from their host (virtiofs, gRPC FUSE) `bsize` is up to
 * 2 MiB and a block 4 KiB, so that 8 MiB of free space would look like 2 GiB.
 */
import { execFile } from "node:child_process";
import type { StatsFs } from "node:fs";
import { promisify } from "node:util";

const run = promisify(execFile);
/** No file system has larger blocks, but for those where `bsize` is something else. */
const BLOCK_BYTES_MAX = 64 * 1024;
const ANSWER_TIMEOUT_MS = 5_000;

/** Bytes of a block of the file system of `directory`, which `stats` is about. */
export async function blockBytes(
  directory: string,
  stats: StatsFs & { readonly frsize?: number },
): Promise<number> {
  const { frsize, bsize, blocks } = stats;
  if (frsize !== undefined && frsize > 0) return frsize;
  if (bsize <= BLOCK_BYTES_MAX || blocks === 0) return bsize;
  return (await askDf(directory, blocks)) ?? bsize;
}

/** `df` knows the size in KiB, and so what each of `blocks` has; null without an answer. */
export async function askDf(directory: string, blocks: number): Promise<number | null> {
  try {
    const { stdout } = await run("df", ["-Pk", directory], { timeout: ANSWER_TIMEOUT_MS });
    const kibibytes = Number(/^\S.*?\s(\d+)\s+\d+\s+\d+\s+\d+%\s/.exec(stdout.split("\n")[1] ?? "")?.[1]);
    // Some file systems keep a few blocks to themselves.
    return kibibytes > 0 ? 2 ** Math.round(Math.log2((kibibytes * 1024) / blocks)) : null;
  } catch {
    return null;
  }
}
