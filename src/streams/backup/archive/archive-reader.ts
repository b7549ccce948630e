/** Finds the state to restore in a backup location. */

import type { SettingChange } from "../../../fleet/cluster/settings/shared-settings.ts";
import { withOutline } from "../history/outline.ts";
import {
  findRestorePoint,
  type History,
  HistoryDamage,
  type RestorePoint,
} from "../history/restore-point.ts";
import type { ObjectStore } from "../object-store.ts";
import { type ChainRecord, chainRecords } from "./chain-records.ts";
import { type LocationView, markOf, successionOf, viewLocation } from "./claims.ts";
import { CHAINS, type Chain, folderOf } from "./layout.ts";
import { describeChain, historyOf } from "./segments.ts";

export interface ArchivedState {
  readonly history: History;
  readonly point: RestorePoint;
  /** The cluster whose history is the latest in the location. */
  readonly owner: string;
  /** The mark that the location had before the state was read. @see markOf */
  readonly mark: string;
  /** The settings that make a cluster that has restored this state the successor of `owner`. */
  readonly succession: readonly SettingChange[];
  /** Missing or damaged objects, because of which the state is older than it should be. */
  readonly damages: readonly string[];
}

/** The requested time lies in a hole of the history, or after its end. */
export class TimeNotRecorded extends RangeError {}

/** A chain overlaps only with its neighbours, so a time is in one of the last two that began before it. */
const OVERLAPPING_CHAINS = 2;

/**
 * The state at `atMs`, or the latest complete one; null if no backup was ever completed. Rejects if the store fails, no backup is usable,
 * or with {@link TimeNotRecorded}. `pause` is awaited before each item, so that a node can go on with its other work. `generation`: 0 for any.
 */
export async function findArchivedState(
  store: ObjectStore,
  atMs = Number.POSITIVE_INFINITY,
  pause: () => Promise<void> = async () => {},
  generation = 0,
): Promise<ArchivedState | null> {
  const search = async (scope: "all" | "recent"): Promise<Search> => {
    const view = await viewLocation(store, scope);
    return new Search(store, view, await markOf(store, view), generation, pause);
  };
  if (Number.isFinite(atMs)) return (await search("all")).at(atMs);
  if (generation !== 0) return (await search("all")).latest();
  try {
    return await (await search("recent")).latest();
  } catch (error) {
    if (!(error instanceof HistoryDamage)) throw error;
    return (await search("all")).latest();
  }
}

/** Describes the latest chain if nothing is left of it. */
export function lostChain({ claim, heads, chains }: LocationView): string | null {
  const name = claim?.tail?.chain ?? "";
  const isLost = name > (heads.at(-1)?.chain.name ?? "") && !chains.some((chain) => chain.name === name);
  return isLost ? `${CHAINS}/${name} is missing` : null;
}

class Search {
  readonly #store: ObjectStore;
  readonly #view: LocationView;
  readonly #mark: string;
  readonly #generation: number;
  readonly #pause: () => Promise<void>;
  readonly #recordOf: (chain: Chain) => Promise<ChainRecord>;
  /** The heads of the chosen generation. */
  readonly #heads: LocationView["heads"];
  /** The chains after the latest head, latest first. They are usually incomplete, but their head may also have been lost. */
  readonly #unannounced: readonly Chain[];
  readonly #damages: string[] = [];

  constructor(
    store: ObjectStore,
    view: LocationView,
    mark: string,
    generation: number,
    pause: () => Promise<void>,
  ) {
    const isChosen = (chain: Chain): boolean => generation === 0 || chain.generation === generation;
    this.#store = store;
    this.#view = view;
    this.#mark = mark;
    this.#generation = generation;
    this.#pause = pause;
    this.#recordOf = chainRecords(store, view);
    this.#heads = view.heads.filter(({ chain }) => isChosen(chain));
    const latest = this.#heads.at(-1)?.name ?? "";
    this.#unannounced = view.chains.filter((chain) => isChosen(chain) && chain.name > latest).reverse();
  }

  async latest(): Promise<ArchivedState | null> {
    const lost = this.#generation === 0 ? lostChain(this.#view) : null;
    if (lost !== null) this.#damages.push(lost);
    for (const chain of this.#chainsOf([...this.#heads].reverse())) {
      const { history, point } = await this.#scan(chain, Number.POSITIVE_INFINITY);
      if (point !== null) return this.#state(chain, history, point, this.#damages);
    }
    return this.#noStateFound();
  }

  async at(atMs: number): Promise<ArchivedState | null> {
    const heads = this.#heads.filter(({ timeMs }) => timeMs <= atMs).reverse();
    // A clock that was set back gives a later chain an earlier time.
    heads.sort((one, other) => other.timeMs - one.timeMs);
    const endsMs: number[] = [];
    for (const chain of this.#chainsOf(heads)) {
      const { history, point, spans, isFinal } = await this.#scan(chain, atMs);
      if (point === null) continue;
      if (isFinal || spans.some(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs))
        return this.#state(chain, history, point, []);
      endsMs.push(spans.findLast(([, toMs]) => toMs < atMs)?.[1] ?? 0);
      if (endsMs.length === OVERLAPPING_CHAINS + this.#unannounced.length) break;
    }
    if (endsMs.length === 0) return this.#noStateFound();
    const endMs = Math.max(...endsMs);
    const before = endMs === 0 ? [] : [`the last restorable time before it is ${timeText(endMs)}`];
    const reasons = [`${timeText(atMs)} lies in a hole of the backups, or after their end`, ...before];
    throw new TimeNotRecorded([...reasons, ...this.#damages, "see 'crema backup list'"].join("; "));
  }

  #chainsOf(heads: LocationView["heads"]): Iterable<Chain> {
    const all = [...this.#unannounced, ...heads.map(({ chain }) => chain)];
    return new Map(all.map((chain) => [chain.name, chain])).values();
  }

  /** Reads `chain` up to `atMs`, and notes its damage. */
  async #scan(chain: Chain, atMs: number) {
    const [listing, record] = await Promise.all([describeChain(this.#store, chain), this.#recordOf(chain)]);
    const history = withOutline(
      historyOf(this.#store, listing, record.missing(listing), this.#pause),
      this.#pause,
    );
    const { point, damage, timeline, isReadWhole } = await findRestorePoint(history, atMs);
    // An abandoned full backup does not count as damage.
    const isGivenUp =
      point === null && !record.isCompleted && (this.#heads.length > 0 || this.#view.claim !== null);
    if (damage !== null && !isGivenUp) this.#damages.push(damage.message);
    else if (point === null && !this.#unannounced.includes(chain) && !Number.isFinite(atMs))
      this.#damages.push(`the end of the full backup in ${folderOf(chain)} is missing`);
    const length = isReadWhole ? listing.path.length : null;
    return {
      history,
      point,
      spans: record.spans(timeline, length),
      isFinal: record.isFinalAt(timeline, length),
    };
  }

  #state(chain: Chain, history: History, point: RestorePoint, damages: readonly string[]): ArchivedState {
    const owner = this.#view.heads.at(-1)?.chain.cluster ?? chain.cluster;
    const mark = this.#mark;
    return { history, point, damages, owner, mark, succession: successionOf(this.#view, mark, owner) };
  }

  /** Ends a search that found no state. Returns null if no backup was ever completed, and otherwise throws the reason. */
  #noStateFound(): null {
    if (this.#damages.length > 0)
      throw new HistoryDamage(`no backup is complete: ${this.#damages.join("; ")}`);
    if (this.#heads.length === 0 && this.#generation === 0) return null;
    if (this.#heads.length === 0)
      throw new RangeError(`there is no backup of generation ${this.#generation}; see 'crema backup list'`);
    const oldestMs = this.#heads.reduce(
      (oldest, { timeMs }) => Math.min(oldest, timeMs),
      Number.POSITIVE_INFINITY,
    );
    throw new RangeError(`no backup is that old: the oldest was taken at ${timeText(oldestMs)}`);
  }
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
