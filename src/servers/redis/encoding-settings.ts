/**
 * The settings of Redis that decide how it keeps collections. Here they decide what OBJECT ENCODING answers through this node, how much of a
 * stream goes at once where it is trimmed approximately, and whether new lists are compressed.
 */
import { LIST_DEPTH_MAX } from "../../foundation/base/limits.ts";
import { ENCODING_LIMITS, type EncodingLimits } from "../../storage/shard/query.ts";

/** Each setting by its names, the older one last. */
const SETTINGS: readonly (readonly [limit: keyof EncodingLimits, ...names: string[]])[] = [
  ["hashMembers", "hash-max-listpack-entries", "hash-max-ziplist-entries"],
  ["hashBytes", "hash-max-listpack-value", "hash-max-ziplist-value"],
  ["setNumbers", "set-max-intset-entries"],
  ["setMembers", "set-max-listpack-entries"],
  ["setBytes", "set-max-listpack-value"],
  ["sortedSetMembers", "zset-max-listpack-entries", "zset-max-ziplist-entries"],
  ["sortedSetBytes", "zset-max-listpack-value", "zset-max-ziplist-value"],
  ["listSize", "list-max-listpack-size", "list-max-ziplist-size"],
];

/** `name` in lower case, and in its newer form if it has two. */
export function currentName(name: string): string {
  return name.toLowerCase().replace("ziplist", "listpack");
}

const STREAM_PAGE_ENTRIES = 100;

interface ChangeableNumber {
  readonly least: number;
  readonly most: number;
  readonly get: () => number;
  readonly set: (value: number) => void;
}

export class EncodingSettings {
  #limits = ENCODING_LIMITS;
  #streamPageEntries = STREAM_PAGE_ENTRIES;

  /** As `Call.compressDepth`. */
  compressDepth = 0;

  /** null: as many as there are on a page. */
  get trimmedEntries(): number | null {
    return this.#streamPageEntries === STREAM_PAGE_ENTRIES ? null : this.#streamPageEntries;
  }

  get limits(): EncodingLimits {
    return this.#limits;
  }

  /** By name: how each is read and changed. */
  *changeable(): Generator<readonly [name: string, setting: ChangeableNumber]> {
    const streamPage = {
      least: 1,
      most: Number.MAX_SAFE_INTEGER,
      get: () => this.#streamPageEntries,
      set: (entries: number) => {
        this.#streamPageEntries = entries;
      },
    };
    yield ["stream-node-max-entries", streamPage];
    const depth = {
      least: 0,
      most: LIST_DEPTH_MAX,
      get: () => this.compressDepth,
      set: (pages: number) => {
        this.compressDepth = pages;
      },
    };
    yield ["list-compress-depth", depth];
    for (const [limit, ...names] of SETTINGS) {
      const setting = {
        least: limit === "listSize" ? Number.MIN_SAFE_INTEGER : 0,
        most: Number.MAX_SAFE_INTEGER,
        get: () => this.#limits[limit],
        set: (value: number) => {
          this.#limits = { ...this.#limits, [limit]: value };
        },
      };
      for (const name of names) yield [name, setting];
    }
  }
}
