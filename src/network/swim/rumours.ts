/**
 * The user broadcasts that this member knows: for each key the one with the highest version. This decides
 * what is new; the broadcast queue spreads it, and state exchanges repair what gossip lost.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { messageBytes, RUMOUR_KEY_BYTES_MAX, RUMOUR_PAYLOAD_BYTES_MAX } from "./message-size.ts";
import type { Rumour } from "./messages.ts";

/** The newest broadcast of each key, for at most `keysMax` keys. */
export class Rumours {
  readonly #keysMax: number;
  /** The oldest first. */
  readonly #newest = new Map<string, Rumour>();

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  get size(): number {
    return this.#newest.size;
  }

  /** The broadcast known for `key`. */
  get(key: string): Rumour | undefined {
    return this.#newest.get(key);
  }

  /** The version known for `key`; -1 if there is none. */
  versionOf(key: string): number {
    return this.#newest.get(key)?.version ?? -1;
  }

  /**
   * Returns whether `rumour` was new and accepted. If two have the same version, the higher origin wins on
   * all members. A new key beyond the limit is refused: if it replaced another one, the two could replace
   * each other around the cluster for ever.
   */
  accept(rumour: Rumour): boolean {
    const known = this.#newest.get(rumour.key);
    if (known === undefined ? this.#newest.size >= this.#keysMax : !isNewer(rumour, known)) return false;
    this.#newest.delete(rumour.key);
    this.#newest.set(rumour.key, rumour);
    return true;
  }

  /** The newest ones that fit into `bytesMax`, newest first. */
  latest(bytesMax: number): Rumour[] {
    const chosen: Rumour[] = [];
    let free = bytesMax;
    for (const rumour of [...this.#newest.values()].reverse()) {
      free -= messageBytes(rumour);
      if (free < 0) break;
      chosen.push(rumour);
    }
    return chosen;
  }
}

/** A broadcast by this member. Throws `RangeError` if a part exceeds its limits. */
export function rumourOf(origin: NodeId, key: string, version: number, payload: Uint8Array): Rumour {
  if (!isRumourKey(key)) throw new RangeError(`a broadcast key must have 1..${RUMOUR_KEY_BYTES_MAX} bytes`);
  if (payload.length > RUMOUR_PAYLOAD_BYTES_MAX) {
    throw new RangeError(
      `a broadcast payload may have at most ${RUMOUR_PAYLOAD_BYTES_MAX} bytes, got ${payload.length}`,
    );
  }
  if (!Number.isSafeInteger(version) || version < 0) {
    throw new RangeError(`a broadcast version must be an integer >= 0, got ${version}`);
  }
  return { type: "rumour", key, version, origin, payload };
}

function isNewer(rumour: Rumour, known: Rumour): boolean {
  if (rumour.version !== known.version) return rumour.version > known.version;
  return rumour.origin > known.origin;
}

function isRumourKey(key: string): boolean {
  if (key.length < 1 || key.length > RUMOUR_KEY_BYTES_MAX) return false;
  for (let at = 0; at < key.length; at++) if (key.charCodeAt(at) > 0xff) return false;
  return true;
}
