/** Decides from counts, which repeat from run to run, whether this build does more work per operation than another one. */
import { median, type Pair } from "./pairing.ts";

/** A count fails above this multiple of the other build's count. */
const RISE_MAX = 1.05;
/** A count may exceed that limit by this much, because timers add a few messages and entries. One more for each operation still fails. */
const MARGIN = { calls: 0, copies: 0, messages: 0.5, "log entries": 0.5 };
/** An operation that fails is counted on this many further starts of its nodes, and judged by the medians. */
const RECOUNTS = 2;

type Measure = keyof typeof MARGIN;

/** The counts of one build, by the name of the operation. */
export type BuildCounts = ReadonlyMap<string, Readonly<Partial<Record<Measure, number>>>>;

export interface CountComparison {
  readonly operation: string;
  readonly measure: Measure;
  readonly ours: number;
  readonly other: number;
  readonly verdict: "ok" | "ROSE" | "NOT COUNTED";
}

/** Compares every count of `operations`. `count` runs the given operations on new nodes of both builds. */
export async function compareCounts(
  operations: readonly string[],
  count: (operations: readonly string[]) => Promise<Pair<BuildCounts>>,
): Promise<CountComparison[]> {
  const runs = [await count(operations)];
  const failing = operations.filter((operation) =>
    compare(operation, runs).some(({ verdict }) => verdict !== "ok"),
  );
  if (failing.length > 0)
    for (let recount = 0; recount < RECOUNTS; recount++) runs.push(await count(failing));
  return operations.flatMap((operation) => compare(operation, runs));
}

function compare(operation: string, runs: readonly Pair<BuildCounts>[]): CountComparison[] {
  const own = runs.filter(({ ours }) => ours.has(operation));
  return (Object.keys(own[0].ours.get(operation)) as Measure[]).map((measure) => {
    const ours = median(own.map((run) => run.ours.get(operation)[measure]));
    const other = median(own.map((run) => run.peer.get(operation)[measure]));
    return { operation, measure, ours, other, verdict: verdictOf(measure, ours, other) };
  });
}

function verdictOf(measure: Measure, ours: number, other: number): CountComparison["verdict"] {
  // Every operation calls functions, and every write copies its value, so without any the counter has missed the work.
  if ((measure === "calls" || measure === "copies") && !(ours > 0 && other > 0)) return "NOT COUNTED";
  return ours <= RISE_MAX * other + MARGIN[measure] ? "ok" : "ROSE";
}
