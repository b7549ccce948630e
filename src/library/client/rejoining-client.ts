/**
 * A client that outlives its cluster. Sessions, read floors, revisions, leader hints and the number of shards mean nothing in another
 * cluster, so none of them is reset in place: a new `ClusterClient` replaces the old one. Work that began on the old one fails with it and
 * is never sent to the new cluster.
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../foundation/base/abort-signal.ts";
import { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
import type { ClusterId } from "../../foundation/base/ids.ts";
import type { CacheValue } from "../api/cache-values.ts";
import type { SubscribeTarget } from "../api/message-api.ts";
import type { SubscribeOptions, Subscription } from "../api/subscription.ts";
import { EventualKeyspace } from "../eventual-api/eventual-keyspace.ts";
import type { KeyspaceApi, Wait } from "../eventual-api/keyspace-api.ts";
import type { BinaryChange } from "../eventual-api/keyspace-watch.ts";
import { Keyspaces } from "../eventual-api/keyspaces.ts";
import { type ClientPorts, type ClientSettings, ClusterClient } from "./cluster-client.ts";

/** The client's cluster was replaced by a new one, which has none of the old data unless a backup was restored. The ids are equal if a later recovery has superseded the client's side of the cluster. */
export interface RejoinedEvent {
  readonly type: "rejoined";
  readonly clusterId: ClusterId;
  readonly previousClusterId: ClusterId;
}

/** The client has reached its cluster, for the first time or after an outage. */
export interface ConnectedEvent {
  readonly type: "connected";
  readonly clusterId: ClusterId;
}

/** The client reaches no member with data, and keeps trying. The event repeats only if the code of `error` changes. */
export interface DisconnectedEvent {
  readonly type: "disconnected";
  /** CREMA_UNREACHABLE, or why the nodes refuse the client, such as CREMA_NOT_AUTHENTICATED or CREMA_SECRET_MISMATCH. */
  readonly error: CremaError;
}

/** The events of a {@link CremaClient}, by type. */
export interface ClientEvents {
  readonly connected: ConnectedEvent;
  readonly disconnected: DisconnectedEvent;
  readonly rejoined: RejoinedEvent;
}

type Listeners = { readonly [Type in keyof ClientEvents]: Set<(event: ClientEvents[Type]) => void> };

export class RejoiningClient {
  readonly #ports: ClientPorts;
  readonly #settings: ClientSettings;
  readonly #listeners: Listeners = { connected: new Set(), disconnected: new Set(), rejoined: new Set() };
  /** Forwards each call to the current cluster, because programs keep their handles of keyspaces. */
  readonly #keyspaces = new Proxy({} as KeyspaceApi, {
    get: (_target, method) => this.#keyspaceCall(method as keyof KeyspaceApi),
  });
  #current: ClusterClient;
  /** The connection state that was last reported. */
  #state: "connecting" | "connected" | CremaErrorCode = "connecting";
  #forgetSignal = (): void => {};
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

  publish(channel: string, message: CacheValue): Promise<number> {
    const { cache, messageApi } = this.#current;
    const publish = (): Promise<number> => messageApi.publish(channel, message);
    return cache.connecting?.run({}, publish) ?? publish();
  }

  subscribe(channels: SubscribeTarget | readonly SubscribeTarget[], options: SubscribeOptions): Subscription {
    const { cache, messageApi } = this.#current;
    const subscribe = (): Subscription => messageApi.subscribe(channels, options);
    return cache.connecting?.defer(options.signal, subscribe) ?? subscribe();
  }

  get allKeyspaces(): Keyspaces {
    return new Keyspaces(this.#keyspaces);
  }

  /** Returns a function that removes `listener`. */
  on<Type extends keyof ClientEvents>(type: Type, listener: (event: ClientEvents[Type]) => void): () => void {
    if (!Object.hasOwn(this.#listeners, type))
      throw new TypeError(`unknown client event '${type}': use ${Object.keys(this.#listeners).join(", ")}`);
    if (typeof listener !== "function") throw new TypeError("a listener must be a function");
    this.#listeners[type].add(listener);
    return () => void this.#listeners[type].delete(listener);
  }

  get isConnected(): boolean {
    return this.#state === "connected" && !this.#isClosed;
  }

  /** Keeps trying to connect. If `signal` aborts before the client has connected, it closes the client. */
  connectInBackground(signal?: AbortSignalLike): void {
    const onAbort = (): void => void this.close();
    addAbortListener(signal, onAbort);
    this.#forgetSignal = () => removeAbortListener(signal, onAbort);
    this.#current.connectInBackground();
  }

  /** @see ClusterClient.close */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#forgetSignal();
    return this.#current.close();
  }

  #open(): ClusterClient {
    const client = new ClusterClient(this.#ports, this.#settings);
    client.onSuccessor = (map, previous) => this.#rejoin(map, previous.clusterId);
    client.onReachability = (error) => this.#onReachability(error);
    return client;
  }

  #onReachability(error: CremaError | null): void {
    const { map } = this.#current;
    const state = error?.code ?? "connected";
    if (state === this.#state || this.#isClosed) return;
    this.#state = state;
    if (map !== null) this.#forgetSignal();
    if (error !== null) this.#emit("disconnected", { type: "disconnected", error });
    else if (map !== null) this.#emit("connected", { type: "connected", clusterId: map.clusterId });
  }

  /** Calls each listener in a task of its own, so that one that throws disturbs neither the client nor other listeners. */
  #emit<Type extends keyof ClientEvents>(type: Type, event: ClientEvents[Type]): void {
    for (const listener of this.#listeners[type]) this.#ports.clock.defer(() => listener(event));
  }

  #keyspaceCall(method: keyof KeyspaceApi): unknown {
    const { keyspaces, cache } = this.#current;
    const { connecting } = cache;
    if (connecting === null) return keyspaces[method];
    if (method === "watch")
      return async function* (...given: Parameters<KeyspaceApi["watch"]>) {
        const changes = connecting.defer(given[2] ?? undefined, () =>
          Object.assign(keyspaces.watch(...given) as AsyncIterableIterator<BinaryChange>, {
            started: Promise.resolve(),
          }),
        );
        yield* changes;
      };
    return (...given: readonly unknown[]) => {
      const { timeoutMs } = (given.at(-1) ?? {}) as Wait;
      return connecting.run({ timeoutMs }, () => Reflect.apply(keyspaces[method], keyspaces, given));
    };
  }

  #rejoin(map: ClusterMap, previousClusterId: ClusterId): void {
    if (this.#isClosed) return;
    const previous = this.#current;
    this.#current = this.#open();
    this.#current.adopt(map);
    const by = map.clusterId === previousClusterId ? "a later recovery" : `cluster ${map.clusterId}`;
    const message = `cluster ${previousClusterId} was replaced by ${by}`;
    previous.abandon(new CremaError("CREMA_NOT_READY", message, { retryable: true }));
    this.#emit("rejoined", { type: "rejoined", clusterId: map.clusterId, previousClusterId });
  }
}
