/**
 * What a location records about a chain besides its changes. Each segment ends with the chain's progress, so that a listing reads only the
 * last one. The claim, and later the next head, record the chain's end, so that lost segments are noticed. Releases 0.3.0 and 0.4.0
 * ignore these notes and write none.
 */

import type { PartsProgress } from "../../changes/stream/stream-batch.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import { hasTimes, type Span, type Timeline } from "../history/timeline.ts";
import type { ObjectStore } from "../object-store.ts";
import type { LocationView, Tail } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, type ChainPath, folderOf, HEADS, type Head, type Segment } from "./layout.ts";
import { ObjectArchived } from "./object-archived.ts";
import { noteOf } from "./segments.ts";

/** A chain up to the end of one segment. */
export interface ChainProgress {
  readonly timeline: Timeline;
  /** @see restore-cost.ts */
  readonly costMs: number;
  /** The large entries of which the chain holds parts, but not yet the commits. */
  readonly parts?: readonly PartsProgress[];
}

/**
 * Reads the progress from the last segment of `path`. Returns null if the path is empty, or if an earlier release has written
 * part of it. Rejects with {@link HistoryDamage} if the segment is damaged.
 */
export async function readProgress(
  store: ObjectStore,
  chain: Chain,
  path: readonly Segment[],
): Promise<ChainProgress | null> {
  const last = path.at(-1);
  return last === undefined ? null : readNote(store, `${folderOf(chain)}/${last.name}`);
}

/** What is recorded about one chain outside its folder. */
export class ChainRecord {
  /** Whether a head or the claim records that its full backup was stored. */
  readonly isCompleted: boolean;
  readonly #chain: Chain;
  readonly #headMs: number;
  readonly #tails: readonly Tail[];
  /** Whether the cluster has stopped for good after the last segment, and no other cluster has taken the location over. */
  readonly #isFinal: boolean;

  constructor(chain: Chain, head: Head | undefined, tails: readonly Tail[], isFinal: boolean) {
    this.isCompleted = head !== undefined || tails.length > 0;
    this.#chain = chain;
    this.#headMs = head?.timeMs ?? 0;
    this.#tails = tails;
    this.#isFinal = isFinal;
  }

  /** Describes the first missing segment, including last ones, whose loss the listing cannot reveal. */
  missing({ path, missing }: ChainPath): string | null {
    const isShort = this.#tails.some(({ sequence }) => path.length <= sequence);
    return missing ?? (isShort ? `the end of ${folderOf(this.#chain)} is missing` : null);
  }

  /**
   * Returns the restorable time spans. `timeline` describes the first `length` segments, or some other part of the chain if
   * `length` is null.
   */
  spans(timeline: Timeline, length: number | null): Span[] {
    // Earlier releases date a full backup by its completion, which may be after its last state.
    const unchangedUntilMs = Math.max(
      this.#headMs,
      ...this.#tailsAt(timeline, length).map(({ untilMs = 0 }) => untilMs),
    );
    return timeline.spans
      .map(([fromMs, toMs], at, { length: count }): Span => {
        return [Math.max(fromMs, this.#headMs), at === count - 1 ? Math.max(toMs, unchangedUntilMs) : toMs];
      })
      .filter(hasTimes);
  }

  /** Whether the data has never changed after the first `length` segments, so that they restore any later time too. */
  isFinalAt(timeline: Timeline, length: number | null): boolean {
    return this.#isFinal && this.#tailsAt(timeline, length).length > 0;
  }

  #tailsAt({ isConsistent, isSetBack }: Timeline, length: number | null): readonly Tail[] {
    return isConsistent && !isSetBack ? this.#tails.filter(({ sequence }) => sequence + 1 === length) : [];
  }
}

/** Returns the function that reads the record of a chain in `view`. */
export function chainRecords(
  store: ObjectStore,
  { heads, claim }: LocationView,
): (chain: Chain) => Promise<ChainRecord> {
  const headsOf = new Map<string, { readonly first: Head; readonly next: Head | undefined }>();
  for (const [at, head] of heads.entries())
    headsOf.set(head.chain.name, { first: headsOf.get(head.chain.name)?.first ?? head, next: heads[at + 1] });
  return async (chain) => {
    const { first, next } = headsOf.get(chain.name) ?? {};
    const recorded = [claim?.tail, next && (await tailIn(store, next))];
    const tails = recorded.flatMap((tail) => (tail?.chain === chain.name ? tail : []));
    return new ChainRecord(
      chain,
      first,
      tails,
      claim?.isReleased === true && claim.tail?.chain === chain.name,
    );
  };
}

/**
 * Returns the end of the previous chain as a head records it. An unreadable head yields null instead of an error, because a
 * restore does not depend on its contents.
 */
async function tailIn(store: ObjectStore, { name }: Head): Promise<Tail | null> {
  try {
    return await readNote(store, `${HEADS}/${name}`);
  } catch (error) {
    if (error instanceof HistoryDamage || error instanceof KeyMismatch || error instanceof ObjectArchived)
      return null;
    throw error;
  }
}

async function readNote<Note>(store: ObjectStore, name: string): Promise<Note | null> {
  return JSON.parse(noteOf(name, await store.get(name)) ?? "null");
}
