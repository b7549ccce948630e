/** The Redis that is imported: one server, or the primaries of a Redis Cluster. */
import { slotOf } from "../../foundation/base/slots.ts";
import { ImportFailed } from "./failures.ts";
import { infoField, type Session, unlessRefused, withFirstAvailable } from "./resp/client.ts";
import type { Connection } from "./resp/connection.ts";
import { addressOf, type Endpoint } from "./resp/endpoint.ts";

type SlotRange = readonly [first: number, last: number];
type SlotsReply = readonly (readonly [
  first: number,
  last: number,
  ...nodes: (readonly [host: string | null, port: number])[],
])[];

const SLOT_COUNT = 16_384;

export interface Primary {
  readonly endpoint: Endpoint;
  /** The primary's slots in a Redis Cluster, or null for a standalone server. */
  readonly slots: readonly SlotRange[] | null;
}

/** The replication state of a server. */
export interface SourceProgress {
  readonly offset: number;
  /** Whether the server is a replica whose link to its primary is down. */
  readonly isCutOff: boolean;
  /** The time since a replica's last contact with its primary, with a resolution of one second; 0 for a primary. */
  readonly silenceMs: number;
}

export function ownsKey({ slots }: Primary, key: string): boolean {
  if (slots === null) return true;
  const slot = slotOf(key);
  return slots.some(([first, last]) => first <= slot && slot <= last);
}

export class Source {
  /** The primaries, in the order of their first slots. */
  primaries: readonly Primary[] = [];
  /** Names the slots of all primaries. It stays the same when a replica takes over. */
  layout = "";
  readonly #session: Session;
  #known: readonly Endpoint[];

  private constructor(seed: Endpoint, session: Session) {
    this.#known = [seed];
    this.#session = session;
  }

  static async open(seed: Endpoint, session: Session): Promise<Source> {
    const source = new Source(seed, session);
    await source.refresh();
    return source;
  }

  /** Finds the current primaries. Throws `ImportFailed` if slots have moved, and `Unavailable`. */
  async refresh(): Promise<void> {
    const primaries = await withFirstAvailable(this.#known, this.#session, (connection) =>
      this.#discover(connection),
    );
    const layout = primaries
      .map(({ slots }) => slots?.map((range) => range.join("-")).join(",") ?? "all")
      .join(" ");
    if (this.layout !== "" && layout !== this.layout) throw slotsMovedError();
    this.primaries = primaries;
    this.layout = layout;
  }

  /** Reads the replication state of primary `index`. Throws `Refused` if the user may not run INFO. */
  progressOf(index: number): Promise<SourceProgress> {
    return withFirstAvailable(
      [(this.primaries[index] as Primary).endpoint],
      this.#session,
      async (connection) => {
        const [info] = await connection.callAll([["INFO", "replication"]]);
        return {
          offset: Number(infoField(info, "master_repl_offset")),
          isCutOff: infoField(info, "master_link_status") === "down",
          silenceMs: 1_000 * Math.max(0, Number(infoField(info, "master_last_io_seconds_ago") ?? 0)),
        };
      },
    );
  }

  /** Throws `ImportFailed` if the source reports that it is a replica without a link to its primary. */
  async checkLinks(): Promise<void> {
    for (const [index, { endpoint }] of this.primaries.entries())
      if ((await unlessRefused(this.progressOf(index)))?.isCutOff) throw linkDownError(addressOf(endpoint));
  }

  async #discover(connection: Connection): Promise<readonly Primary[]> {
    const { endpoint } = connection;
    const [info] = (await unlessRefused(connection.callAll([["INFO"]]))) ?? [];
    if (infoField(info, "crema_version") !== undefined)
      throw new ImportFailed(
        `${addressOf(endpoint)} is a Crema node; use crema backup and crema restore to copy a cluster`,
      );
    const isCluster =
      info === undefined ? await isClusterNode(connection) : infoField(info, "cluster_enabled") === "1";
    if (!isCluster) return [{ endpoint, slots: null }];
    const [reply] = await connection.callAll([["CLUSTER", "SLOTS"]]);
    const primaries = new Map<string, { endpoint: Endpoint; slots: SlotRange[] }>();
    const known = new Map<string, Endpoint>();
    let covered = 0;
    for (const [first, last, ...nodes] of (reply as SlotsReply).toSorted(([left], [right]) => left - right)) {
      const endpoints = nodes.map(([host, port]) => ({ ...endpoint, host: host || endpoint.host, port }));
      for (const node of endpoints) known.set(addressOf(node), node);
      const owner = endpoints[0] as Endpoint;
      const primary = primaries.get(addressOf(owner)) ?? { endpoint: owner, slots: [] };
      primary.slots.push([first, last]);
      primaries.set(addressOf(owner), primary);
      covered += last - first + 1;
    }
    if (covered !== SLOT_COUNT)
      throw new ImportFailed(
        `the Redis Cluster at ${addressOf(endpoint)} serves only ${covered} of ${SLOT_COUNT} slots`,
      );
    this.#known = [...known.values()];
    return [...primaries.values()];
  }
}

/** Detects a Redis Cluster by HELLO, which no ACL rule denies, for a user who may not run INFO. */
async function isClusterNode(connection: Connection): Promise<boolean> {
  const [hello = []] = (await connection.callAll([["HELLO", "2"]])) as (readonly unknown[])[];
  if (hello.includes("cluster")) return true;
  if (hello.includes("replica"))
    throw new ImportFailed(
      `${addressOf(connection.endpoint)} is a replica, and only INFO shows whether it is up to date. Allow INFO, or name its primary`,
    );
  return false;
}

/** The error for a source that is a replica without a link to its primary. Its data may be of any age. */
export function linkDownError(address: string): ImportFailed {
  return new ImportFailed(
    `${address} is a replica whose link to its primary is down, so it may lack writes. ` +
      "Repair the link, name the primary, or promote the replica with REPLICAOF NO ONE",
  );
}

/** The error for moved slots. Two primaries' streams have no common order, so a moved key's removal could overtake its arrival. */
export function slotsMovedError(): ImportFailed {
  return new ImportFailed(
    "slots of the source have moved, which an import cannot follow. Let the resharding end, and import again with --resync",
  );
}
