/** Finds the state to restore in a backup location. */

import type { StreamBatch } from "../../changes/stream/stream-batch.ts";
import type { SettingChange } from "../../cluster/settings/shared-settings.ts";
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
import { type LocationView, markOf, successionOf, viewLocation } from "./claims.ts";
import { CHAINS, type Chain, type ChainPath, folderOf, listPath, type Segment } from "./layout.ts";

export interface ArchivedState {
  readonly history: History;
  readonly point: RestorePoint;
  /** The cluster whose history is the latest in the location. */
  readonly owner: string;
  /** The settings that make a cluster that has restored this state the successor of `owner`. */
  readonly succession: readonly SettingChange[];
  /** Missing or damaged objects, because of which the state is older than it should be. */
  readonly damages: readonly string[];
}

/** Segments that are fetched ahead. Most hold one second of changes, so latency dominates. */
const READ_AHEAD = 8;

/**
 * The last complete state up to `atMs`; null if no backup was ever completed. Rejects if the store fails or no backup is usable.
 * `pause` is awaited before each item, so that a node can go on with its other work. `generation`: 0 for any.
 */
export async function findArchivedState(
  store: ObjectStore,
  atMs = Number.POSITIVE_INFINITY,
  pause: () => Promise<void> = async () => {},
  generation = 0,
): Promise<ArchivedState | null> {
  const view = await viewLocation(store);
  const mark = await markOf(store, view);
  const isLatest = atMs === Number.POSITIVE_INFINITY;
  const isChosen = (chain: Chain): boolean => generation === 0 || chain.generation === generation;
  const heads = view.heads.filter(({ chain }) => isChosen(chain));
  const latest = heads.at(-1);
  // These are usually incomplete, but their head may also have been lost.
  const unannounced = view.chains
    .filter((chain) => isChosen(chain) && chain.name > (latest?.name ?? ""))
    .reverse();
  const announced = heads.filter(({ timeMs }) => timeMs <= atMs).reverse();
  // A clock that was set back gives a later chain an earlier time.
  if (!isLatest) announced.sort((one, other) => other.timeMs - one.timeMs);
  const chains = new Map(
    [...unannounced, ...announced.map(({ chain }) => chain)].map((each) => [each.name, each]),
  );
  const lost = isLatest && generation === 0 ? lostChain(view) : null;
  const damages = lost === null ? [] : [lost];
  for (const chain of chains.values()) {
    const listed = await listPath(store, chain);
    const history = () => readPath(store, chain, listed.path, missingIn(view, chain, listed), pause);
    const { point, damage } = await findRestorePoint(history, atMs);
    // A full backup that was given up is no damage.
    if (point === null && !wasCompleted(view, chain) && (latest !== undefined || view.claim !== null))
      continue;
    if (damage !== null) damages.push(damage.message);
    else if (point === null && !unannounced.includes(chain) && isLatest)
      damages.push(`the end of the full backup in ${folderOf(chain)} is missing`);
    if (point === null) continue;
    const owner = view.heads.at(-1)?.chain.cluster ?? chain.cluster;
    return { history, point, damages, owner, succession: successionOf(view, mark, owner) };
  }
  if (damages.length > 0) throw new HistoryDamage(`no backup is complete: ${damages.join("; ")}`);
  if (latest === undefined && generation === 0) return null;
  if (latest === undefined)
    throw new RangeError(`there is no backup of generation ${generation}; see 'crema backup list'`);
  const oldestMs = heads.reduce((oldest, { timeMs }) => Math.min(oldest, timeMs), latest.timeMs);
  throw new RangeError(
    `no backup is that old: the oldest was completed at ${new Date(oldestMs).toISOString()}`,
  );
}

/** Whether a head or the claim records that the full backup of `chain` was stored. */
export function wasCompleted({ heads, claim }: LocationView, { name }: Chain): boolean {
  return claim?.tail?.chain === name || heads.some(({ chain }) => chain.name === name);
}

/** Describes the first missing segment of `chain`, including a last one that only the claim records. */
export function missingIn(
  { claim }: LocationView,
  chain: Chain,
  { path, missing }: ChainPath,
): string | null {
  const isShort = claim?.tail?.chain === chain.name && path.length <= claim.tail.sequence;
  return missing ?? (isShort ? `the end of ${folderOf(chain)} is missing` : null);
}

/** Describes the latest chain if nothing is left of it. */
export function lostChain({ claim, heads, chains }: LocationView): string | null {
  const name = claim?.tail?.chain ?? "";
  const isLost = name > (heads.at(-1)?.chain.name ?? "") && !chains.some((chain) => chain.name === name);
  return isLost ? `${CHAINS}/${name} is missing` : null;
}

/** The last batch in `path` that `isWanted`. Rejects with {@link HistoryDamage}, also if there is none. */
export async function lastBatch(
  store: ObjectStore,
  chain: Chain,
  path: readonly Segment[],
  isWanted: (batch: StreamBatch) => boolean = () => true,
): Promise<StreamBatch> {
  for (const segment of [...path].reverse()) {
    const name = `${folderOf(chain)}/${segment.name}`;
    let found: StreamBatch | null = null;
    for (const item of itemsOf(name, await store.get(name)))
      if (item.type === "batch" && isWanted(item.batch)) found = item.batch;
    if (found !== null) return found;
  }
  throw new HistoryDamage(`the end of the full backup in ${folderOf(chain)} is missing`);
}

/** The history in `path`, which ends with {@link HistoryDamage} if something is `missing` after it. */
export async function* readPath(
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
export function itemsOf(name: string, bytes: Uint8Array | null): Generator<HistoryItem, void> {
  return framesOf(name, bytes, decodeItem);
}

/** As {@link itemsOf}, with another way to `read` a frame. */
export function* framesOf<Item>(
  name: string,
  bytes: Uint8Array | null,
  read: (frame: Uint8Array) => Item,
): Generator<Item, void> {
  if (bytes === null) throw new HistoryDamage(`${name} is missing`);
  try {
    const frames = new FrameSplitter().push(bytes);
    const last = frames.pop();
    const end = last === undefined ? null : decodeItem(last);
    if (end?.type !== "end") throw new HistoryDamage(`${name} is truncated`);
    if (end.name !== name) throw new HistoryDamage(`${name} holds the contents of ${end.name}`);
    for (const frame of frames) yield read(frame);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new HistoryDamage(`${name} is damaged: ${cause.message}`, { cause });
  }
}
