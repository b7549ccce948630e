/**
 * Datagrams on a virtual network: each one is lost, doubled, delayed or held back as the conditions and the seed say.
 */
import { type Address, formatAddress } from "../foundation/base/address.ts";
import type { NameCache } from "../network/transport/name-cache.ts";
import type { Datagrams } from "../network/transport/network.ts";
import { checksum } from "./checksum.ts";
import { isAddress, type VirtualNetwork } from "./virtual-network.ts";
import { ENTRY, type VirtualProcess } from "./virtual-process.ts";

/** What a UDP datagram can carry at most; a larger one cannot be sent. */
const DATAGRAM_BYTES_MAX = 65_507;
/** On the way from one sender; what exceeds it is lost, as in a full socket buffer. */
const DATAGRAMS_IN_FLIGHT_MAX = 10_000;

/** One bound address. Made by `VirtualNetwork.datagrams`. */
export class VirtualDatagrams implements Datagrams {
  #local: Address;
  #key: string;
  readonly #network: VirtualNetwork;
  readonly #process: VirtualProcess | null;
  /** How hosts are looked up that are no addresses. Set before the first is sent to one. */
  names: NameCache | null = null;
  #inFlight = 0;
  #closed = false;
  onMessage: (from: Address, bytes: Uint8Array) => void = () => {};

  constructor(network: VirtualNetwork, local: Address, process: VirtualProcess | null) {
    this.#network = network;
    this.#process = process;
    this.#local = local;
    this.#key = formatAddress(local);
  }

  get local(): Address {
    return this.#local;
  }

  /** Its machine has another address now. */
  move(to: Address): void {
    this.#local = to;
    this.#key = formatAddress(to);
  }

  send(to: Address, bytes: Uint8Array): void {
    if (this.#closed || bytes.length > DATAGRAM_BYTES_MAX) return;
    if (this.names === null || isAddress(to.host)) {
      this.#sendTo(to, bytes);
      return;
    }
    const copy = new Uint8Array(bytes);
    this.names.find(to.host, (_error, [host]) => {
      if (host !== undefined && !this.#closed) this.#sendTo({ host, port: to.port }, copy);
    });
  }

  async close(): Promise<void> {
    this.crash();
    this.#network.release(this);
  }

  /** Silences both directions at once. */
  crash(): void {
    this.#closed = true;
  }

  #sendTo(to: Address, bytes: Uint8Array): void {
    const { random, conditions, counters } = this.#network;
    if (random.nextFloat() < conditions.lossRate) {
      counters.lost++;
      return;
    }
    const copies = random.nextFloat() < conditions.duplicateRate ? 2 : 1;
    counters.duplicated += copies - 1;
    for (let copy = 0; copy < copies; copy++) this.#launch(formatAddress(to), new Uint8Array(bytes));
  }

  #launch(to: string, bytes: Uint8Array): void {
    if (this.#inFlight >= DATAGRAMS_IN_FLIGHT_MAX) return;
    const { random, conditions, counters } = this.#network;
    const heldBackMs =
      random.nextFloat() < conditions.reorderRate ? random.nextFloat() * conditions.reorderDelayMs : 0;
    if (heldBackMs > 0) counters.heldBack++;
    this.#inFlight++;
    const delayMs = this.#network.drawDelayMs() + this.#network.extraDelayMs(this.#key, to);
    this.#network.clock.setTimer(delayMs + heldBackMs, () => {
      this.#inFlight--;
      if (this.#network.brings(this.#key, to)) this.#network.datagramsAt(to)?.arrive(this.local, bytes);
    });
  }

  /** Hands a datagram to the owner; called by the network. */
  arrive(from: Address, bytes: Uint8Array): void {
    if (this.#process === null) this.#deliver(from, bytes);
    else this.#process.enter(ENTRY.datagram, checksum(bytes), () => this.#deliver(from, bytes));
  }

  #deliver(from: Address, bytes: Uint8Array): void {
    if (!this.#closed) this.onMessage(from, bytes);
  }
}
