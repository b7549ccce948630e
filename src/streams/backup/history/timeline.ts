/**
 * Computes the times to which a history can be restored. A shard that was sent as a snapshot again lacks the changes before that
 * snapshot, which leaves a hole. Writers and readers derive the timeline from the same batches, so they agree on it.
 */
import type { StreamBatch } from "../../changes/stream/stream-batch.ts";

/**
 * The allowance for clock differences. Commits carry the time of their shard's leader, and cuts carry the time of the node that
 * reads the stream.
 */
export const CLOCK_SKEW_MS = 5_000;

/** A span of wall-clock time that includes both ends. It is empty if it ends before it begins. */
export type Span = readonly [fromMs: number, toMs: number];

/** The restorable times of a history. It is stored as JSON, so the names of its fields are part of the backup format. */
export interface Timeline {
  /**
   * The restorable spans in ascending order. Only the last one can be empty, and it ends at the time of the latest restorable
   * state.
   */
  readonly spans: readonly Span[];
  /** The latest time of any event. */
  readonly eventMs: number;
  /** Whether the state after the last batch is consistent. */
  readonly isConsistent: boolean;
  /** Whether the clock was set back. Later changes could then be mistaken for earlier ones, so the spans stop growing. */
  readonly isSetBack: boolean;
}

export const EMPTY_TIMELINE: Timeline = Object.freeze({
  spans: [],
  eventMs: 0,
  isConsistent: false,
  isSetBack: false,
});

/** Whether the state is consistent after each event of `batch`. `wasConsistent` refers to the batch before it. */
export function isDivisible(wasConsistent: boolean, { events, position }: StreamBatch): boolean {
  return wasConsistent && position.isConsistent && events.every(({ type }) => type === "commit");
}

export function timelineAfter(before: Timeline, batch: StreamBatch): Timeline {
  const { isConsistent } = batch.position;
  const [fromMs, toMs] = before.spans.at(-1) ?? [0, 0];
  const isSetBack = before.isSetBack || (batch.asOfMs > 0 && batch.asOfMs < toMs - CLOCK_SKEW_MS);
  let { eventMs, spans } = before;
  for (const event of batch.events) if ("timeMs" in event) eventMs = Math.max(eventMs, event.timeMs);
  if (isConsistent && !isSetBack) {
    const asOfMs = Math.max(toMs, Math.floor(batch.asOfMs));
    spans = isDivisible(before.isConsistent, batch)
      ? [...spans.slice(0, -1), [fromMs, asOfMs]]
      : [...spans.filter(hasTimes), [Math.max(eventMs, asOfMs), asOfMs]];
  }
  return { spans, eventMs, isConsistent, isSetBack };
}

export function hasTimes([fromMs, toMs]: Span): boolean {
  return fromMs <= toMs;
}

/** The gaps between `spans`, which may overlap and come in any order. A gap excludes both of its ends. */
export function holesBetween(spans: readonly Span[]): Span[] {
  const holes: Span[] = [];
  let endMs: number | null = null;
  for (const [fromMs, toMs] of [...spans].sort(([one], [other]) => one - other)) {
    if (endMs !== null && fromMs > endMs + 1) holes.push([endMs, fromMs]);
    endMs = Math.max(endMs ?? toMs, toMs);
  }
  return holes;
}
