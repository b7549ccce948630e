/** The Redis that is imported: one server, or the primaries of a Redis Cluster. */
import { slotOf } from "../base/slots.ts";
import { ImportFailed } from "./failures.ts";
import { infoField, type Session, withFirstAvailable } from "./resp/client.ts";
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
  /** null: the only server. */
  readonly slots: readonly SlotRange[] | null;
}

export function ownsKey({ slots }: Primary, key: string): boolean {
  if (slots === null) return true;
  const slot = slotOf(key);
  return slots.some(([first, last]) => first <= slot && slot <= last);
}

export class Source {
  /** In the order of their first slots. */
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
    if (this.layout !== "" && layout !== this.layout) throw resharded();
    this.primaries = primaries;
    this.layout = layout;
  }

  /** The replication offset that a primary has reached. */
  offsetOf(index: number): Promise<number> {
    return withFirstAvailable(
      [(this.primaries[index] as Primary).endpoint],
      this.#session,
      async (connection) => {
        const [info] = await connection.callAll([["INFO", "replication"]]);
        return Number(infoField(info, "master_repl_offset"));
      },
    );
  }

  async #discover(connection: Connection): Promise<readonly Primary[]> {
    const { endpoint } = connection;
    const [info] = await connection.callAll([["INFO"]]);
    if (infoField(info, "crema_version") !== undefined)
      throw new ImportFailed(
        `${addressOf(endpoint)} is a Crema node; use crema backup and crema restore to copy a cluster`,
      );
    if (infoField(info, "cluster_enabled") !== "1") return [{ endpoint, slots: null }];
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

/** The streams of two primaries have no common order, so the removal of a moved key could overtake its arrival. */
export function resharded(): ImportFailed {
  return new ImportFailed(
    "slots of the source have moved, which an import cannot follow. Let the resharding end, empty Crema with FLUSHALL and import again",
  );
}
