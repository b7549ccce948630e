/** Finds the state to restore in a backup location. */
import type { ObjectStore } from "../../ports/object-store.ts";
import { FrameSplitter } from "../../wire/changes/change-frame.ts";
import { WireError } from "../../wire/wire-error.ts";
import { decodeItem, type HistoryItem } from "../history/history-item.ts";
import {
  findRestorePoint,
  type History,
  HistoryDamage,
  type RestorePoint,
} from "../history/restore-point.ts";
import { type Chain, folderOf, listChains, listHeads, listPath, type Segment } from "./layout.ts";

export interface ArchivedState {
  readonly history: History;
  readonly point: RestorePoint;
  /** The cluster whose history is the latest in the location. */
  readonly owner: string;
  /** Missing or damaged objects, because of which the state is older than it should be. */
  readonly damages: readonly string[];
}

/** Segments that are fetched ahead. Most hold one second of changes, so latency dominates. */
const READ_AHEAD = 8;

/**
 * The last complete state up to `atMs`; null if no backup was ever completed. Rejects if the store fails or no backup is usable.
 * `pause` is awaited before each item, so that a node can go on with its other work.
 */
export async function findArchivedState(
  store: ObjectStore,
  atMs = Number.POSITIVE_INFINITY,
  pause: () => Promise<void> = async () => {},
): Promise<ArchivedState | null> {
  const heads = await listHeads(store);
  const latest = heads.at(-1);
  // These are usually incomplete, but their head may also have been lost.
  const unannounced = (await listChains(store)).filter(({ name }) => name > (latest?.name ?? "")).reverse();
  const announced = heads.filter(({ timeMs }) => timeMs <= atMs).reverse();
  const chains = new Map(
    [...unannounced, ...announced.map(({ chain }) => chain)].map((each) => [each.name, each]),
  );
  const damages: string[] = [];
  for (const chain of chains.values()) {
    const { path, missing } = await listPath(store, chain);
    const history = () => readPath(store, chain, path, missing, pause);
    const { point, damage } = await findRestorePoint(history, atMs);
    if (damage !== null) damages.push(damage.message);
    else if (point === null && !unannounced.includes(chain) && atMs === Number.POSITIVE_INFINITY)
      damages.push(`the end of the full backup in ${folderOf(chain)} is missing`);
    if (point !== null) return { history, point, damages, owner: latest?.chain.cluster ?? chain.cluster };
  }
  if (damages.length > 0) throw new HistoryDamage(`no backup is complete: ${damages.join("; ")}`);
  if (latest === undefined) return null;
  const oldestMs = heads.reduce((oldest, { timeMs }) => Math.min(oldest, timeMs), latest.timeMs);
  throw new RangeError(
    `no backup is that old: the oldest was completed at ${new Date(oldestMs).toISOString()}`,
  );
}

async function* readPath(
  store: ObjectStore,
  chain: Chain,
  path: readonly Segment[],
  missing: string | null,
  pause: () => Promise<void>,
): AsyncGenerator<HistoryItem> {
  const names = path.map(({ name }) => `${folderOf(chain)}/${name}`);
  for (let at = 0; at < names.length; at += READ_AHEAD) {
    const group = names.slice(at, at + READ_AHEAD);
    const results = await Promise.allSettled(group.map((name) => store.get(name)));
    for (const [index, result] of results.entries()) {
      if (result.status === "rejected") throw result.reason;
      for (const item of itemsOf(group[index] as string, result.value)) {
        await pause();
        yield item;
      }
    }
  }
  if (missing !== null) throw new HistoryDamage(missing);
}

/** The items of the segment `name`. Throws {@link HistoryDamage}. */
export function* itemsOf(name: string, bytes: Uint8Array | null): Generator<HistoryItem, void> {
  if (bytes === null) throw new HistoryDamage(`${name} is missing`);
  try {
    const frames = new FrameSplitter().push(bytes);
    const last = frames.pop();
    const end = last === undefined ? null : decodeItem(last);
    if (end?.type !== "end") throw new HistoryDamage(`${name} is truncated`);
    if (end.name !== name) throw new HistoryDamage(`${name} holds the contents of ${end.name}`);
    for (const frame of frames) yield decodeItem(frame);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new HistoryDamage(`${name} is damaged: ${cause.message}`, { cause });
  }
}
