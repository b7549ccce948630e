/**
 * The arithmetic of clock marks: which marks a leader logs, and which machine time old marks and new readings prove. Every rounding and every
 * doubt is resolved towards less elapsed time, because a key may expire late but never early.
 */
import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import type { ClockMark, ClockMarks } from "../../../storage/store/clock-marks.ts";

/** The maximum drift between two monotonic clocks, as a fraction. */
const DRIFT_MAX = 0.002;
/** Two wall clocks agree if they differ by less than this. */
const AGREEMENT_MS = 1_000;

/** The clocks of a node, read between `askedMs` and `answeredMs` on the reader's monotonic clock. */
export interface ClockReading {
  readonly node: NodeId;
  readonly boot: BootNonce;
  readonly monotonicMs: number;
  readonly wallMs: number;
  readonly askedMs: number;
  readonly answeredMs: number;
}

export interface ProvenTime {
  /** The machine time that has provably been reached, or null if the readings prove nothing. */
  readonly machineMs: number | null;
  /** True if further readings cannot improve the result by much. */
  readonly isFinal: boolean;
}

/** Returns the marks for machine time `machineMs`, which is `nowMs` on the leader's monotonic clock. The leader's own reading comes first. */
export function marksFrom(readings: readonly ClockReading[], machineMs: number, nowMs: number): ClockMarks {
  const nodes = readings.map(({ node, boot, monotonicMs, wallMs, askedMs }): ClockMark => {
    const readAtMs = machineMs - (nowMs - askedMs) * (1 + DRIFT_MAX);
    return {
      node,
      boot,
      monotonicOffsetMs: Math.floor(readAtMs - monotonicMs),
      wallOffsetMs: Math.floor(readAtMs - wallMs),
    };
  });
  const walls = readings.map(({ wallMs, answeredMs }) => wallMs + nowMs - answeredMs);
  const [own = 0] = walls;
  const median = walls.length < 3 ? own : lowerMedian(walls);
  const wallMs = Math.abs(own - median) < AGREEMENT_MS ? own : median;
  return { atMs: machineMs, epochMs: Math.floor(wallMs) - machineMs, nodes };
}

/**
 * Returns the machine time at `nowMs` according to the nodes that appear in both `marks` and `readings`.
 *
 * A process that has run since the marks counts by its monotonic clock, which needs no confirmation. Restarted nodes count by their wall
 * clocks: it takes two of them unless the shard has a single voter, and the lower median is used. A wall clock that is now before its own mark is
 * certainly wrong and is left out.
 */
export function provenTime(
  marks: ClockMarks,
  readings: readonly ClockReading[],
  nowMs: number,
  voters: number,
): ProvenTime {
  const monotonic: number[] = [];
  const walls: number[] = [];
  for (const { node, boot, monotonicMs, wallMs, answeredMs } of readings) {
    const mark = marks.nodes.find((each) => each.node === node);
    if (mark === undefined) continue;
    const sinceMs = (nowMs - answeredMs) * (1 - DRIFT_MAX);
    if (mark.boot === boot) monotonic.push(monotonicMs + sinceMs + mark.monotonicOffsetMs);
    else walls.push(wallMs + sinceMs + mark.wallOffsetMs);
  }
  if (monotonic.length > 0) return { machineMs: lowerMedian(monotonic), isFinal: true };
  const isComplete = walls.length === marks.nodes.length;
  const plausible = walls.filter((ms) => ms > marks.atMs - AGREEMENT_MS);
  if (walls.length < Math.min(2, voters) || plausible.length === 0)
    return { machineMs: null, isFinal: isComplete };
  const machineMs = lowerMedian(plausible);
  const agreeing = plausible.filter((ms) => Math.abs(ms - machineMs) < AGREEMENT_MS).length;
  return { machineMs, isFinal: isComplete || agreeing >= 2 };
}

function lowerMedian(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[(values.length - 1) >> 1] as number;
}
