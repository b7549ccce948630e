/**
 * Where processes are started without seeds. Such a process founds a cluster when it hears of none, so the members of its cluster watch
 * its address (`cluster-probe.ts`), also those that were given other seeds. It tells them by gossip, and the rumour outlives it: whoever
 * joins later learns it too.
 */

import type { Gossip } from "../../../consensus/host/gossip.ts";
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
const NOBODY = new Uint8Array(0);

export interface SeedlessStartsDeps {
  readonly gossip: Pick<Gossip, "broadcast">;
  /** Where this node is, and whether it is started without seeds; null: it cannot tell, or has no cluster to tell. */
  readonly own: () => { readonly address: Address; readonly isLone: boolean } | null;
  readonly onChange: () => void;
}

/** null: `node` cannot tell how it was started, or has no cluster to tell. */
export function ownStart(
  node: Pick<Member, "options" | "control"> & { readonly ownAddress: OwnAddress },
): ReturnType<SeedlessStartsDeps["own"]> {
  const { port, seeds, bootstrap } = node.options;
  // In a later life than the first the options are not those of the command line.
  if (node.control.clusterId === null || port === 0 || bootstrap === "never") return null;
  return { address: node.ownAddress.value, isLone: seeds.length === 0 };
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
    const own = this.#parts.own();
    if (own === null) return;
    const key = keyOf(own.address);
    if (this.#places.has(key) === own.isLone) return;
    const writer = new ByteWriter(64);
    if (own.isLone) writeAddress(writer, own.address);
    const payload = own.isLone ? writer.take() : NOBODY;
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

function keyOf(address: Address): string {
  return KEY_PREFIX + formatAddress(address).slice(0, KEY_ADDRESS_MAX);
}
