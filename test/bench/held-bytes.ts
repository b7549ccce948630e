import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { ARENAS } from "../../src/storage/store/engine/arenas.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

/** Heap and external memory after garbage collection. An arena counts only its slots in use, because other keyspaces get the rest. */
export function heldBytes(): number {
  for (let round = 0; round < 3; round++) collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external - ARENAS.mappedBytes + ARENAS.usedBytes;
}
