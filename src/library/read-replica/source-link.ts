/** A read replica's connection to its source: a client that is opened again whenever its stream ends. */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { type Address, formatAddress, parseAddress } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type ClientPorts, ClusterClient } from "../../library/client/cluster-client.ts";
import type { SourceFacts } from "./replica-copy.ts";

const CONNECT_TIMEOUT_MS = 5_000;
const PROBE_TIMEOUT_MS = 2_000;
/** The maximum number of member addresses that are remembered. */
const ADDRESSES_MAX = 32;

export class SourceLink {
  readonly #ports: ClientPorts;
  readonly #nodes: readonly Address[];
  readonly #clients = new Set<ClusterClient>();

  constructor(ports: ClientPorts, nodes: readonly Address[]) {
    this.#ports = ports;
    this.#nodes = nodes;
  }

  /** Connects through the configured addresses and those of `known`. The cluster that answers may be another one. */
  connect(known: SourceFacts | null): Promise<ClusterClient> {
    return this.#connect(this.#ports, this.#addresses(known), CONNECT_TIMEOUT_MS);
  }

  disconnect(client: ClusterClient): void {
    if (this.#clients.delete(client))
      client.abandon(new CremaError("CREMA_CLOSED", "the replica has disconnected"));
  }

  /** Probes all addresses at once. Returns a description of the evidence that a member of `source` still runs, or null. */
  async probeSource(source: SourceFacts): Promise<string | null> {
    const probe = async (ports: ClientPorts, nodes: readonly Address[]): Promise<string | null> => {
      const where = nodes.map(formatAddress).join() || "an address from a seed provider";
      try {
        const client = await this.#connect(ports, nodes, PROBE_TIMEOUT_MS);
        this.disconnect(client);
        return client.map?.clusterId === source.clusterId ? `a member answers at ${where}` : null;
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        // A node that rejects the credentials may well be a member.
        return error.code === "CREMA_UNREACHABLE" ? null : `${where}: ${error.message}`;
      }
    };
    const direct = { ...this.#ports, seedProviders: [] };
    const probes = this.#addresses(source).map((address) => probe(direct, [address]));
    if (this.#ports.seedProviders?.length) probes.push(probe(this.#ports, []));
    return (await Promise.all(probes)).find((sign) => sign !== null) ?? null;
  }

  async close(): Promise<void> {
    for (const client of this.#clients) this.disconnect(client);
    await this.#ports.streams.close();
  }

  #addresses(known: SourceFacts | null): readonly Address[] {
    const remembered = (known?.addresses ?? []).flatMap((text) => parseAddress(text) ?? []);
    return [...new Map([...this.#nodes, ...remembered].map((each) => [formatAddress(each), each])).values()];
  }

  async #connect(ports: ClientPorts, nodes: readonly Address[], timeoutMs: number): Promise<ClusterClient> {
    const client = new ClusterClient(ports, {
      nodes,
      requestTimeoutMs: timeoutMs,
      defaultTtlMs: 0,
      zone: "",
    });
    this.#clients.add(client);
    try {
      await client.connect(timeoutMs);
      return client;
    } catch (error) {
      this.disconnect(client);
      throw error;
    }
  }
}

export function factsOf({
  clusterId,
  shardCount,
  foundingShards,
  halvings,
  keyHash,
  replicationFactor,
  members,
}: ClusterMap): SourceFacts {
  const living = members.filter(({ state }) => state !== "dead").slice(0, ADDRESSES_MAX);
  const addresses = living.map(({ address }) => formatAddress(address));
  return { clusterId, shardCount, foundingShards, halvings, keyHash, replicationFactor, addresses };
}
