/** The footprints of a connection's running requests, merged so that the cost of a conflict check does not grow with their number. */
import { conflicts, type Footprint, type KeySet } from "./footprint.ts";

/** A union builds an index of its keys only after this many linear searches, which together cost about as much. */
const SEARCHES_MAX = 8;

/** The union of the running footprints with one path and sequence. */
class Union implements Footprint<KeySet>, KeySet {
  readonly path: Footprint["path"];
  readonly sequence: Footprint["sequence"];
  size = 0;
  #unknown = 0;
  #searches = 0;
  /** The number of footprints that contain each key. Most pipelines never need this index. */
  #counts: Map<string, number> | null = null;
  readonly #running: () => readonly Footprint[];

  constructor({ path, sequence }: Footprint, running: () => readonly Footprint[]) {
    this.path = path;
    this.sequence = sequence;
    this.#running = running;
  }

  get keys(): KeySet | null {
    return this.#unknown === 0 ? this : null;
  }

  covers({ path, sequence }: Footprint): boolean {
    return path === this.path && sequence === this.sequence;
  }

  includes(key: string): boolean {
    if (this.#counts === null) {
      const members = this.#running().filter((each) => this.covers(each));
      if (++this.#searches <= SEARCHES_MAX) return members.some(({ keys }) => keys?.includes(key));
      this.#counts = new Map();
      for (const { keys } of members) count(this.#counts, keys ?? [], 1);
    }
    return this.#counts.has(key);
  }

  change({ keys }: Footprint, by: 1 | -1): void {
    this.size += by;
    if (keys === null) this.#unknown += by;
    else if (this.#counts !== null) count(this.#counts, keys, by);
  }
}

export class RunningFootprints {
  readonly #unions: Union[] = [];
  readonly #running: () => readonly Footprint[];

  /** `running` lists all footprints that were added and not deleted. */
  constructor(running: () => readonly Footprint[]) {
    this.#running = running;
  }

  conflictsWith(later: Footprint): boolean {
    for (const union of this.#unions) if (conflicts(union, later)) return true;
    return false;
  }

  has(path: Footprint["path"]): boolean {
    return this.#unions.some((union) => union.path === path);
  }

  add(footprint: Footprint): void {
    const at = this.#indexOf(footprint);
    if (at === this.#unions.length) this.#unions.push(new Union(footprint, this.#running));
    this.#unions[at]?.change(footprint, 1);
  }

  delete(footprint: Footprint): void {
    const at = this.#indexOf(footprint);
    const union = this.#unions[at] as Union;
    union.change(footprint, -1);
    if (union.size > 0) return;
    const last = this.#unions.pop() as Union;
    if (last !== union) this.#unions[at] = last;
  }

  #indexOf(footprint: Footprint): number {
    let at = 0;
    while (this.#unions[at]?.covers(footprint) === false) at++;
    return at;
  }
}

function count(counts: Map<string, number>, keys: readonly string[], by: 1 | -1): void {
  for (const key of keys) {
    const sum = (counts.get(key) ?? 0) + by;
    if (sum === 0) counts.delete(key);
    else counts.set(key, sum);
  }
}
