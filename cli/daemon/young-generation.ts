/**
 * Limits V8's young generation in a node with a small memory limit. Under load it grows to two semi-spaces of at least 16 MiB, and the
 * dead buffers that wait for a minor collection grow with it. The limit belongs to the process, so only the daemon sets it.
 *
 * V8 reads `--max-semi-space-size` only at startup, but it reads the growth factor whenever it grows. It also shrinks the semi-spaces of an
 * idle process, so the factor follows their size after each collection.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

const MEBIBYTE = 1_024 ** 2;
/** Above this memory limit, the saving is not worth twice as many minor collections. */
const SMALL_LIMIT_BYTES_MAX = 512 * MEBIBYTE;
const SEMI_SPACE_BYTES_MAX = 8 * MEBIBYTE;
/** This is V8's default. */
const GROWTH_FACTOR = 2;

/** The operations of V8 that this file uses. Tests replace them. */
export interface YoungGenerationControl {
  /** Returns the capacity of one semi-space. */
  semiSpaceBytes(): number;
  setGrowthFactor(factor: number): void;
  afterEachCollection(listener: () => void): void;
}

const V8: YoungGenerationControl = {
  semiSpaceBytes() {
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    return space === undefined ? 0 : space.space_used_size + space.space_available_size;
  },
  setGrowthFactor: (factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`),
  afterEachCollection: (listener) => new PerformanceObserver(listener).observe({ entryTypes: ["gc"] }),
};

/**
 * Keeps the semi-spaces from growing beyond 8 MiB. It does nothing if the node has no small memory limit, or if the operator has
 * given Node.js a flag for the semi-spaces.
 */
export function limitYoungGeneration(
  maxMemoryBytes: number | undefined,
  flagsOfNode: readonly string[] = [...process.execArgv, process.env.NODE_OPTIONS ?? ""],
  young: YoungGenerationControl = V8,
): void {
  if (!maxMemoryBytes || maxMemoryBytes > SMALL_LIMIT_BYTES_MAX) return;
  if (flagsOfNode.some((flag) => /semi[-_]space/.test(flag))) return;
  let factor = GROWTH_FACTOR;
  const adjust = (): void => {
    const wanted = young.semiSpaceBytes() * GROWTH_FACTOR <= SEMI_SPACE_BYTES_MAX ? GROWTH_FACTOR : 1;
    if (wanted !== factor) young.setGrowthFactor(wanted);
    factor = wanted;
  };
  adjust();
  young.afterEachCollection(adjust);
}
