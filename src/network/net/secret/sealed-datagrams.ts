/**
 * Gossip among those who share a secret. The rooms above see plain datagrams; what strangers send, or anybody sends again, they never see.
 */
import type { Address } from "../../../foundation/base/address.ts";
import type { Datagrams } from "../../transport/network.ts";
import type { ClusterSecret } from "./cluster-secret.ts";
import { isSealed, nonceOf, open, Sealer } from "./sealed-gossip.ts";
import { SeenNonces } from "./seen-nonces.ts";

export class SealedDatagrams implements Datagrams {
  onMessage: (from: Address, bytes: Uint8Array) => void = () => {};
  readonly #datagrams: Datagrams;
  readonly #secret: ClusterSecret;
  readonly #sealer = new Sealer();
  readonly #seen = new SeenNonces();

  constructor(datagrams: Datagrams, secret: ClusterSecret) {
    this.#datagrams = datagrams;
    this.#secret = secret;
    datagrams.onMessage = (from, bytes) => this.#receive(from, bytes);
  }

  get local(): Address {
    return this.#datagrams.local;
  }

  send(to: Address, bytes: Uint8Array): void {
    const key = this.#secret.ring.current;
    this.#datagrams.send(to, key === null ? bytes : this.#sealer.seal(bytes, key));
  }

  close(): Promise<void> {
    return this.#datagrams.close();
  }

  #receive(from: Address, bytes: Uint8Array): void {
    const { ring, strangers } = this.#secret;
    if (!isSealed(bytes)) {
      if (ring.opensPlain) this.onMessage(from, bytes);
      else strangers.refused(from.host, "its gossip is not encrypted: it needs the cluster secret");
      return;
    }
    const opened = open(bytes, ring);
    if (opened === null) strangers.refused(from.host, "its gossip uses a different secret");
    else if (this.#seen.take(nonceOf(bytes))) this.onMessage(from, opened);
  }
}
