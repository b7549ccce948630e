/**
 * A client that outlives its cluster. Sessions, read floors, revisions, leader hints and the number of shards mean nothing in another
 * cluster, so none of them is reset in place: a new `ClusterClient` replaces the old one. Work that began on the old one fails with it and
 * is never sent to the new cluster.
 */
import { CremaError } from "../base/errors.ts";
import type { ClusterId } from "../base/ids.ts";
import type { ClusterMap } from "../cluster/cluster-map.ts";
import { EventualKeyspace } from "../eventual-api/eventual-keyspace.ts";
import type { KeyspaceApi } from "../eventual-api/keyspace-api.ts";
import { Keyspaces } from "../eventual-api/keyspaces.ts";
import { type ClientPorts, type ClientSettings, ClusterClient } from "./cluster-client.ts";

/** The client's cluster was replaced by a new one, which has none of the old data unless a backup was restored. The ids are equal if a later recovery has superseded the client's side of the cluster. */
export interface RejoinedEvent {
  readonly type: "rejoined";
  readonly clusterId: ClusterId;
  readonly previousClusterId: ClusterId;
}

export class RejoiningClient {
  readonly #ports: ClientPorts;
  readonly #settings: ClientSettings;
  readonly #listeners = new Set<(event: RejoinedEvent) => void>();
  /** Forwards each call to the current cluster, because programs keep their handles of keyspaces. */
  readonly #keyspaces = new Proxy({} as KeyspaceApi, {
    get: (_target, method) => Reflect.get(this.#current.keyspaces, method),
  });
  #current: ClusterClient;
  #isClosed = false;

  constructor(ports: ClientPorts, settings: ClientSettings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#current = this.#open();
  }

  /** The client of the present cluster. Read it anew for each call. */
  get current(): ClusterClient {
    return this.#current;
  }

  eventual(keyspace: string): EventualKeyspace {
    return new EventualKeyspace(keyspace, this.#keyspaces);
  }

  get allKeyspaces(): Keyspaces {
    return new Keyspaces(this.#keyspaces);
  }

  /** Returns a function that removes `listener`. */
  onRejoined(listener: (event: RejoinedEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** @see ClusterClient.close */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#current.close();
  }

  #open(): ClusterClient {
    const client = new ClusterClient(this.#ports, this.#settings);
    client.onSuccessor = (map, previous) => this.#rejoin(map, previous.clusterId);
    return client;
  }

  #rejoin(map: ClusterMap, previousClusterId: ClusterId): void {
    if (this.#isClosed) return;
    const previous = this.#current;
    this.#current = this.#open();
    this.#current.adopt(map);
    const by = map.clusterId === previousClusterId ? "a later recovery" : `cluster ${map.clusterId}`;
    const message = `cluster ${previousClusterId} was replaced by ${by}`;
    previous.abandon(new CremaError("CREMA_NOT_READY", message, { retryable: true }));
    const event: RejoinedEvent = { type: "rejoined", clusterId: map.clusterId, previousClusterId };
    // Each listener runs by itself: one that throws disturbs neither the client nor the others.
    for (const listener of this.#listeners) this.#ports.clock.defer(() => listener(event));
  }
}
