/** The contents of a backup location, for `crema backup list` and `crema backup verify`. */

import {
  findRestorePoint,
  type History,
  HistoryDamage,
  type RestorePoint,
} from "../history/restore-point.ts";
import { holesBetween, type Span, type Timeline } from "../history/timeline.ts";
import type { ObjectStore } from "../object-store.ts";
import { lostChain } from "./archive-reader.ts";
import { type ChainRecord, chainRecords, readProgress } from "./chain-records.ts";
import { type LocationView, viewLocation } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, folderOf, listHeads } from "./layout.ts";
import { ObjectArchived } from "./object-archived.ts";
import { type ChainListing, describeChain, historyOf } from "./segments.ts";

/** The number of chains that are listed concurrently. A listing reads only the end of each chain, so latency dominates. */
const LISTED_AT_ONCE = 8;

/** A full backup and the changes after it. */
export interface ChainSummary {
  readonly chain: Chain;
  /** The times to which the chain can be restored. */
  readonly spans: readonly Span[];
  readonly objects: number;
  readonly bytes: number;
  /** `incomplete`: the full backup is in progress or was given up. `other-key`: the key file does not fit. `archived`: by its storage class. */
  readonly state: "ok" | "incomplete" | "damaged" | "other-key" | "archived";
  readonly problem: string | null;
}

export interface Inventory {
  /** The chains, in the order of succession. */
  readonly chains: readonly ChainSummary[];
  /** The times between the first and the last restorable one that no chain has. */
  readonly holes: readonly Span[];
  /** Describes a later chain of which nothing is left. */
  readonly lost: string | null;
}

export interface InventoryOptions {
  /** Rebuilds a chain's last state, after all its objects have been read. With null, the recorded timeline of each chain is trusted. */
  readonly replay: ((history: History, point: RestorePoint) => Promise<void>) | null;
  onProgress(done: number, chains: number): void;
}

/** Summarizes all chains of a location, to which a cluster may be writing meanwhile. Rejects if the store fails. */
export async function takeInventory(store: ObjectStore, options: InventoryOptions): Promise<Inventory> {
  const view = await viewLocation(store);
  const all = [...view.chains, ...view.heads.map(({ chain }) => chain)].sort((one, other) =>
    one.name < other.name ? -1 : 1,
  );
  const distinct = [...new Map(all.map((chain) => [chain.name, chain])).values()];
  const recordOf = chainRecords(store, view);
  const atOnce = options.replay === null ? LISTED_AT_ONCE : 1;
  const chains: ChainSummary[] = [];
  while (chains.length < distinct.length) {
    options.onProgress(chains.length, distinct.length);
    const summaries = distinct.slice(chains.length, chains.length + atOnce).map(async (chain) => {
      const [listing, record] = await Promise.all([describeChain(store, chain), recordOf(chain)]);
      return summarize(store, view, listing, record, options);
    });
    chains.push(...(await Promise.all(summaries)));
  }
  const heads = await listHeads(store);
  const wasPruned = ({ chain, state, objects }: ChainSummary): boolean =>
    // A versioned bucket may go on listing the folder of deleted objects.
    (state === "incomplete" && objects === 0) ||
    (state === "damaged" && heads.length > 0 && heads.every((head) => head.chain.name > chain.name));
  const kept = chains.filter((summary) => !wasPruned(summary));
  return { chains: kept, holes: holesBetween(kept.flatMap(({ spans }) => spans)), lost: lostChain(view) };
}

async function summarize(
  store: ObjectStore,
  view: LocationView,
  listing: ChainListing,
  record: ChainRecord,
  { replay }: InventoryOptions,
): Promise<ChainSummary> {
  const { chain, objects, path } = listing;
  const bytes = [...objects.values()].reduce((sum, object) => sum + object.bytes, 0);
  const base = { chain, spans: [], objects: objects.size, bytes };
  const restorable = (timeline: Timeline, length: number | null, problem: string | null): ChainSummary => ({
    ...base,
    spans: record.spans(timeline, length),
    state: problem === null ? "ok" : "damaged",
    problem,
  });
  const missing = record.missing(listing);
  const incomplete = { ...base, state: "incomplete", problem: null } as const;
  const { isCompleted } = record;
  const noEnd = () => new HistoryDamage(`the end of the full backup in ${folderOf(chain)} is missing`);
  // A restore ignores such a chain, too.
  if (!isCompleted && chain.name < (view.heads.at(-1)?.name ?? "")) return incomplete;
  try {
    if (replay === null) {
      const archived = path.find(({ name }) => objects.get(name)?.mayBeArchived);
      if (archived !== undefined) await store.get(`${folderOf(chain)}/${archived.name}`);
      const progress = await readProgress(store, chain, path);
      if (progress?.timeline.spans.length === 0) throw noEnd();
      if (progress !== null) return restorable(progress.timeline, path.length, missing);
    }
    // The holes in a chain of an earlier release show only in its changes.
    const history = historyOf(store, listing, missing, async () => {});
    const { point, damage, timeline, isReadWhole } = await findRestorePoint(history);
    if (point === null) throw damage ?? noEnd();
    await replay?.(history, point);
    return restorable(timeline, isReadWhole ? path.length : null, damage?.message ?? null);
  } catch (error) {
    if (error instanceof KeyMismatch) return { ...base, state: "other-key", problem: error.message };
    if (error instanceof ObjectArchived) return { ...base, state: "archived", problem: error.message };
    if (!(error instanceof HistoryDamage)) throw error;
    return isCompleted ? { ...base, state: "damaged", problem: missing ?? error.message } : incomplete;
  }
}
