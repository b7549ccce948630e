/**
 * Where the workers of a machine keep their data. The first uses the data directory itself, exactly as a node without workers does:
 *
 *   workers/machine   the id that the workers share in the cluster map
 *   workers/2/ ...    a data directory for each further worker
 *
 * Only a process that holds the directory's lock, or its parent, may change these.
 */
// @public
import { readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isHex64, type NodeId, nodeId } from "../../foundation/base/ids.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import { syncFolder } from "./checkpoint-files.ts";
import { makePrivateFolder } from "./private-folder.ts";

const WORKERS = "workers";
/** The suffix of a folder that is being deleted. */
const RETIRED = ".retired";

export function workerFolder(dataDir: string, number: number): string {
  return number === 1 ? dataDir : join(dataDir, WORKERS, String(number));
}

/** Returns the numbers of the additional workers that have a folder, in ascending order. */
export async function storedWorkers(dataDir: string): Promise<readonly number[]> {
  const names = (await namesIn(dataDir)).filter((name) => /^[1-9]\d*$/.test(name));
  return names.map(Number).sort((left, right) => left - right);
}

/** Returns the stored id of the machine. If there is none yet, it stores and returns `drawn`. */
export async function storedMachineId(dataDir: string, drawn: NodeId): Promise<NodeId> {
  const path = join(dataDir, WORKERS, "machine");
  const names = await namesIn(dataDir);
  for (const name of names)
    if (name.endsWith(RETIRED)) await rm(join(dataDir, WORKERS, name), { recursive: true, force: true });
  if (names.includes("machine")) {
    const text = (await readFile(path, "utf8")).trim();
    if (!isHex64(text)) throw new Error(`${path} does not contain 16 hexadecimal digits`);
    return nodeId(text);
  }
  await makePrivateFolder(join(dataDir, WORKERS));
  await writeFile(`${path}.tmp`, `${drawn}\n`, { flush: true });
  await rename(`${path}.tmp`, path);
  await syncFolder(join(dataDir, WORKERS));
  await syncFolder(dataDir);
  return drawn;
}

/** Deletes the folder of a worker that has left. The folder is renamed first, so that a crash leaves all of it or nothing. */
export async function removeWorkerFolder(dataDir: string, number: number): Promise<void> {
  const folder = workerFolder(dataDir, number);
  await rename(folder, `${folder}${RETIRED}`);
  await syncFolder(join(dataDir, WORKERS));
  await rm(`${folder}${RETIRED}`, { recursive: true, force: true });
}

async function namesIn(dataDir: string): Promise<readonly string[]> {
  try {
    return await readdir(join(dataDir, WORKERS));
  } catch (error) {
    // Opening the directory reports what is wrong with it.
    if (["ENOENT", "ENOTDIR", "EACCES"].includes(String(errorCode(error)))) return [];
    throw error;
  }
}
