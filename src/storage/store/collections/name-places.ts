/**
 * Numbers by name, for very many names. One `Map` would stop its thread for 60 ms when it grows beyond a million; many
 * small ones grow one at a time.
 */
import { hashText } from "./table-hash.ts";

const PARTS = 256;

export class NamePlaces {
  /** Each is created with its first name. */
  readonly #parts = new Array<Map<string, number> | undefined>(PARTS);

  /** The number of `name`. A new one gets `place`. */
  placeOf(name: string, place: number): number {
    const at = hashText(name, 0) % PARTS;
    this.#parts[at] ??= new Map();
    const part = this.#parts[at];
    const known = part.get(name);
    if (known === undefined) part.set(name, place);
    return known ?? place;
  }
}
