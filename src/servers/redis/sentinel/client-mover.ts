/** Closes connections of the Redis port whose clients should ask a sentinel again. */
import type { SentinelNode, SentinelView } from "../../admin/sentinel-api.ts";
import type { Client } from "../client.ts";

/** How long new connections are closed after this node withdraws, since other sentinels may still name it. Later ones are deliberate. */
const LATE_ARRIVALS_MS = 1_000;
/** How long a client may take to finish its transaction. */
const TRANSACTION_MS = 2_000;
/** Libraries that learn of new sentinels only when they reconnect. */
const LEARNS_ON_RECONNECT = /^(?:ioredis|iovalkey|go-redis)/;

export class ClientMover {
  readonly #clients: ReadonlyMap<number, Client>;
  readonly #wasQueried: () => boolean;
  /** The other sentinels at the time each client connected. */
  readonly #known = new WeakMap<Client, readonly SentinelNode[]>();
  /** Clients to close, and since when. */
  readonly #moving = new Map<Client, number>();
  #sentinels: readonly SentinelNode[] = [];
  #wasPrimary = false;
  #withdrawnAtMs = Number.NEGATIVE_INFINITY;

  /** `wasQueried` returns whether a client may have used the Sentinel port of this node. */
  constructor(clients: ReadonlyMap<number, Client>, wasQueried: () => boolean) {
    this.#wasQueried = wasQueried;
    this.#clients = clients;
  }

  /** Closes the connections that should move. Must be called several times a second. */
  update({ primaries, sentinels }: SentinelView, nowMs: number): void {
    if (primaries.some(({ isSelf }) => isSelf)) this.#wasPrimary = true;
    else if (primaries.length > 0) {
      if (this.#wasPrimary) this.#withdrawnAtMs = nowMs;
      this.#wasPrimary = false;
      if (nowMs - this.#withdrawnAtMs < LATE_ARRIVALS_MS)
        for (const client of this.#clients.values()) this.#move(client, nowMs);
    }
    if (sentinels.length !== this.#sentinels.length || without(sentinels, this.#sentinels).length > 0)
      this.#moveOutdated(sentinels, nowMs);
    for (const [client, sinceMs] of this.#moving) {
      const isInTransaction = client.transaction !== null || client.watched.size > 0;
      if (client.hasLeft) this.#moving.delete(client);
      else if (!isInTransaction || nowMs - sinceMs >= TRANSACTION_MS) client.connection.release();
    }
  }

  /** Reconnects clients once most sentinels that they know are replaced. Otherwise they might reach none after this node fails. */
  #moveOutdated(current: readonly SentinelNode[], nowMs: number): void {
    // A new node hears of the other sentinels a moment after it has joined. Only a client that queried it meanwhile lacks them.
    if (this.#sentinels.length === 0 && !this.#wasQueried()) this.#sentinels = current;
    const addedSince = new Map<readonly SentinelNode[], number>();
    for (const client of this.#clients.values()) {
      const known = this.#known.get(client) ?? this.#sentinels;
      this.#known.set(client, known);
      const added = addedSince.get(known) ?? without(current, known).length;
      addedSince.set(known, added);
      const isOutdated = added > 0 && 2 * (current.length - added) < Math.max(1, known.length);
      if (isOutdated && LEARNS_ON_RECONNECT.test(client.libraryName)) this.#move(client, nowMs);
    }
    this.#sentinels = current;
  }

  #move(client: Client, nowMs: number): void {
    // Redis replicas and cluster clients ask no sentinel.
    if (client.replica === null && !client.knowsSlots && !this.#moving.has(client))
      this.#moving.set(client, nowMs);
  }
}

/** The `nodes` whose addresses are not among those of `others`. */
export function without(
  nodes: readonly SentinelNode[],
  others: readonly SentinelNode[],
): readonly SentinelNode[] {
  const addressOf = ({ host, respPort, sentinelPort }: SentinelNode): string =>
    `${host} ${respPort} ${sentinelPort}`;
  const excluded = new Set(others.map(addressOf));
  return nodes.filter((node) => !excluded.has(addressOf(node)));
}
