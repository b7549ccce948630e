/**
 * Where processes are started without seeds. Such a process founds a cluster when it hears of none, so the members of its cluster watch
 * its address (`cluster-probe.ts`), also those that were given other seeds. It tells them by gossip, and the rumour outlives it: whoever
 * joins later learns it too.
 */

import { readAddress, writeAddress } from "../../../fleet/cluster/cluster-codec.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { OwnAddress } from "../membership/own-address.ts";

const KEY_PREFIX = "alone/";
/** The rest of a key that names an address. What is longer is told apart by its beginning. */
const KEY_ADDRESS_MAX = 56;
/** More are the habit of somebody who never names seeds: the newest are watched. */
const PLACES_MAX = 16;

export interface SeedlessStartsDeps extends Pick<Member, "control" | "gossip" | "options"> {
  readonly ownAddress: OwnAddress;
  readonly onChange: () => void;
}

export class SeedlessStarts {
  readonly #parts: SeedlessStartsDeps;
  /** By key, the newest last. */
  readonly #places = new Map<string, Address>();

  constructor(parts: SeedlessStartsDeps) {
    this.#parts = parts;
  }

  get addresses(): readonly Address[] {
    return [...this.#places.values()];
  }

  /** This node has entered its cluster, or has moved: tells the others if they know it otherwise. */
  tell(): void {
    const { control, options, ownAddress } = this.#parts;
    // In a later life than the first the options are not those of the command line.
    if (control.clusterId === null || options.port === 0 || options.bootstrap === "never") return;
    const key = KEY_PREFIX + formatAddress(ownAddress.value).slice(0, KEY_ADDRESS_MAX);
    const isLone = options.seeds.length === 0;
    if (this.#places.has(key) === isLone) return;
    const writer = new ByteWriter(64);
    if (isLone) writeAddress(writer, ownAddress.value);
    const payload = writer.take();
    this.#parts.gossip.broadcast(key, payload);
    this.#learn(key, payload);
  }

  /** Takes in a broadcast; false when it is about something else. Throws `WireError` on damage. */
  hear(key: string, payload: Uint8Array): boolean {
    if (!key.startsWith(KEY_PREFIX)) return false;
    this.#learn(key, payload);
    this.tell();
    return true;
  }

  #learn(key: string, payload: Uint8Array): void {
    this.#places.delete(key);
    if (payload.length > 0) this.#places.set(key, readAddress(new ByteReader(payload)));
    const [oldest] = this.#places.keys();
    if (this.#places.size > PLACES_MAX && oldest !== undefined) this.#places.delete(oldest);
    this.#parts.onChange();
  }
}
