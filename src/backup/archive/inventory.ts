/** What a backup location holds, for `crema backup list` and `crema backup verify`. */
import type { ObjectStore } from "../../ports/object-store.ts";
import {
  findRestorePoint,
  type History,
  HistoryDamage,
  type RestorePoint,
} from "../history/restore-point.ts";
import { lastBatch, lostChain, missingIn, readPath, wasCompleted } from "./archive-reader.ts";
import { type LocationView, viewLocation } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, folderOf, listHeads, pathOf } from "./layout.ts";
import { ObjectArchived } from "./object-archived.ts";

/** A full backup and the changes after it. */
export interface ChainSummary {
  readonly chain: Chain;
  /** The first and last restorable times; null where there is none, or it cannot be read. */
  readonly fromMs: number | null;
  readonly toMs: number | null;
  readonly objects: number;
  readonly bytes: number;
  /** `incomplete`: the full backup is in progress or was given up. `other-key`: the key file does not fit. `archived`: by its storage class. */
  readonly state: "ok" | "incomplete" | "damaged" | "other-key" | "archived";
  readonly problem: string | null;
}

export interface Inventory {
  /** In the order of succession. */
  readonly chains: readonly ChainSummary[];
  /** Describes a later chain of which nothing is left. */
  readonly lost: string | null;
}

export interface InventoryOptions {
  /** Rebuilds a chain's last state, after all its objects have been read. With null, only the end of each chain is read. */
  readonly replay: ((history: History, point: RestorePoint) => Promise<void>) | null;
  onProgress(done: number, chains: number): void;
}

/** Rejects if the store fails. A cluster may be writing to it meanwhile. */
export async function takeInventory(store: ObjectStore, options: InventoryOptions): Promise<Inventory> {
  const view = await viewLocation(store);
  const all = [...view.chains, ...view.heads.map(({ chain }) => chain)].sort((one, other) =>
    one.name < other.name ? -1 : 1,
  );
  const distinct = new Map(all.map((chain) => [chain.name, chain]));
  const chains: ChainSummary[] = [];
  for (const chain of distinct.values()) {
    options.onProgress(chains.length, distinct.size);
    chains.push(await summarize(store, view, chain, options));
  }
  const heads = await listHeads(store);
  const wasPruned = ({ chain, state, objects }: ChainSummary): boolean =>
    // A versioned bucket may go on listing the folder of deleted objects.
    (state === "incomplete" && objects === 0) ||
    (state === "damaged" && heads.length > 0 && heads.every((head) => head.chain.name > chain.name));
  return { chains: chains.filter((summary) => !wasPruned(summary)), lost: lostChain(view) };
}

async function summarize(
  store: ObjectStore,
  view: LocationView,
  chain: Chain,
  { replay }: InventoryOptions,
): Promise<ChainSummary> {
  const objects = await store.describe(folderOf(chain));
  const listed = pathOf(chain, objects.keys());
  const bytes = [...objects.values()].reduce((sum, object) => sum + object.bytes, 0);
  const fromMs = view.heads.find((head) => head.chain.name === chain.name)?.timeMs ?? null;
  const base = { chain, fromMs, toMs: null, objects: objects.size, bytes };
  const restorable = (asOfMs: number, problem: string | null): ChainSummary => ({
    ...base,
    toMs: Math.max(asOfMs, fromMs ?? 0),
    state: problem === null ? "ok" : "damaged",
    problem,
  });
  const missing = missingIn(view, chain, listed);
  const incomplete = { ...base, state: "incomplete", problem: null } as const;
  const isCompleted = wasCompleted(view, chain);
  // A restore ignores such a chain, too.
  if (!isCompleted && chain.name < (view.heads.at(-1)?.name ?? "")) return incomplete;
  try {
    if (replay === null) {
      const archived = listed.path.find(({ name }) => objects.get(name)?.mayBeArchived);
      if (archived !== undefined) await store.get(`${folderOf(chain)}/${archived.name}`);
      const path = isCompleted ? listed.path : listed.path.slice(-1);
      const last = await lastBatch(store, chain, path, ({ position }) => position.isConsistent);
      return restorable(last.asOfMs, missing);
    }
    const history = () => readPath(store, chain, listed.path, missing, async () => {});
    const { point, damage } = await findRestorePoint(history);
    if (point === null)
      throw damage ?? new HistoryDamage(`the end of the full backup in ${folderOf(chain)} is missing`);
    await replay(history, point);
    return restorable(point.asOfMs, damage?.message ?? null);
  } catch (error) {
    if (error instanceof KeyMismatch) return { ...base, state: "other-key", problem: error.message };
    if (error instanceof ObjectArchived) return { ...base, state: "archived", problem: error.message };
    if (!(error instanceof HistoryDamage)) throw error;
    return isCompleted ? { ...base, state: "damaged", problem: missing ?? error.message } : incomplete;
  }
}
