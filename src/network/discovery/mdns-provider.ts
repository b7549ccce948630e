/**
 * `mdns:NAME`: nodes on the local network, by multicast DNS over IPv4. Each node is an instance of the service `_crema._tcp` with the
 * subtype NAME, and its TXT record has its advertised address. Answers are not authenticated: they are hints, and the secret guards the link.
 *
 * @see RFC 6762, RFC 6763 §7.1
 */
import { randomBytes } from "node:crypto";
import type { RemoteInfo } from "node:dgram";
import { isIPv4, isIPv6 } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import type { MulticastDNS, QueryPacket, ResponsePacket } from "multicast-dns";
import {
  type Address,
  formatAddress,
  isLoopbackHost,
  isWildcardHost,
  parseAddress,
} from "../../foundation/base/address.ts";
import type { SeedProvider, SeedRequest } from "../../foundation/config/seed-provider.ts";
import { ownInterfaces } from "../net/own-interfaces.ts";
import { loadPackage } from "./load-package.ts";

const SERVICE = "_crema._tcp.local";
const TTL_SECONDS = 120;
/** A record is multicast at most once a second (RFC 6762 §6). */
const RESPONSE_PAUSE_MS = 1_000;
/** The time for which responses are collected. It exceeds {@link RESPONSE_PAUSE_MS}, so that every node can respond. */
const COLLECT_MS = 1_200;
/** A node is listed until it has missed this many queries: multicast is lossy, above all over Wi-Fi. */
const MISSED_MAX = 3;
const HEARD_MAX = 1_000;
const ADDRESS_KEY = "address=";

export class MdnsProvider implements SeedProvider {
  readonly name: string;
  readonly #open = loadPackage<() => MulticastDNS & { update(): void }>("multicast-dns", "mdns: seeds");
  readonly #subtype: string;
  readonly #label = `crema-${randomBytes(8).toString("hex")}`;
  /** The number of the query after which each address was last received. */
  readonly #heard = new Map<string, number>();
  #queries = 0;
  #socket: MulticastDNS | null = null;
  /** The reason why the interfaces could not be listed. The next query fails with it. */
  #updateFailure: unknown = null;
  #own: Address | null = null;
  #respondedAtMs = Number.NEGATIVE_INFINITY;
  #response: NodeJS.Timeout | null = null;

  constructor(name: string) {
    this.name = `mdns:${name}`;
    this.#subtype = `_${name}._sub.${SERVICE}`;
  }

  announce(address: Address): void {
    this.#own = address;
  }

  async list({ signal }: SeedRequest): Promise<readonly string[]> {
    const failure = this.#updateFailure;
    this.#updateFailure = null;
    if (failure !== null) throw failure;
    this.#queries++;
    this.#socket ??= this.#listen();
    const socket = this.#socket;
    try {
      await new Promise<void>((resolve, reject) => {
        socket.query([{ name: this.#subtype, type: "PTR" }], (error) => (error ? reject(error) : resolve()));
      });
    } catch (error) {
      // The network may be up at the next attempt.
      await this.close();
      throw error;
    }
    await delay(COLLECT_MS, undefined, { signal });
    for (const [address, query] of this.#heard)
      if (this.#queries - query >= MISSED_MAX) this.#heard.delete(address);
    return [...this.#heard.keys(), ...(this.#own === null ? [] : [formatAddress(this.#own)])];
  }

  async close(): Promise<void> {
    const socket = this.#socket;
    this.#socket = null;
    if (this.#response !== null) clearTimeout(this.#response);
    this.#response = null;
    if (socket !== null) await new Promise<void>((resolve) => socket.destroy(resolve));
  }

  #listen(): MulticastDNS {
    // Only the first listing can throw. Here it fails the query, whereas in the handler of a response it would end the process.
    ownInterfaces();
    const socket = this.#open();
    // The package lists the interfaces every five seconds to join new ones, which throws while the process has no free descriptor.
    const { update } = socket;
    socket.update = () => {
      try {
        update();
      } catch (error) {
        this.#updateFailure = error;
      }
    };
    // A failure to bind also fails the query, which reports it.
    socket.on("error", () => {});
    socket.on("query", (packet) => this.#onQuery(packet));
    socket.on("response", (packet, from) => this.#onResponse(packet, from));
    return socket;
  }

  #onQuery({ questions = [] }: QueryPacket): void {
    const isAsked = questions.some(
      ({ name, type }) => type === "PTR" && name.toLowerCase() === this.#subtype,
    );
    if (!isAsked || this.#response !== null) return;
    // The random delay keeps the responses of many nodes from colliding (RFC 6762 §6).
    const waitMs = Math.max(
      20 + Math.random() * 100,
      this.#respondedAtMs + RESPONSE_PAUSE_MS - performance.now(),
    );
    this.#response = setTimeout(() => this.#respond(), waitMs);
  }

  #respond(): void {
    this.#response = null;
    if (this.#own === null) return;
    this.#respondedAtMs = performance.now();
    const { host, port } = this.#own;
    const instance = `${this.#label}.${SERVICE}`;
    const type = isIPv4(host) ? "A" : isIPv6(host) ? "AAAA" : null;
    const target = type === null ? host : `${this.#label}.local`;
    const ttl = TTL_SECONDS;
    this.#socket?.respond({
      answers: [{ name: this.#subtype, type: "PTR", ttl, data: instance }],
      additionals: [
        { name: instance, type: "SRV", ttl, data: { target, port } },
        { name: instance, type: "TXT", ttl, data: `${ADDRESS_KEY}${formatAddress(this.#own)}` },
        ...(type === null ? [] : [{ name: target, type, ttl, data: host } as const]),
      ],
    });
  }

  #onResponse({ answers = [], additionals = [] }: ResponsePacket, from: RemoteInfo): void {
    const records = [...answers, ...additionals];
    const instances = records.flatMap((record) =>
      record.type === "PTR" && record.name.toLowerCase() === this.#subtype ? [record.data] : [],
    );
    for (const record of records) {
      if (record.type !== "TXT" || !instances.includes(record.name)) continue;
      const entry = [record.data]
        .flat()
        .map(String)
        .find((text) => text.startsWith(ADDRESS_KEY));
      const address = parseAddress(entry?.slice(ADDRESS_KEY.length) ?? "");
      if (address === null || isWildcardHost(address.host)) continue;
      // The loopback address of another machine would lead to this one.
      if (isLoopbackHost(address.host) && !isThisMachine(from.address)) continue;
      const text = formatAddress(address);
      if (this.#heard.size < HEARD_MAX || this.#heard.has(text)) this.#heard.set(text, this.#queries);
    }
  }
}

function isThisMachine(host: string): boolean {
  return Object.values(ownInterfaces()).some((entries) => entries?.some(({ address }) => address === host));
}
