/**
 * A program that uses the cache without being one of its machines. The code that connects is loaded when the first client does, so a program that
 * only might need one starts as fast as before.
 */

import type { CacheValue } from "./library/api/cache-values.ts";
import { CremaCache } from "./library/api/crema-cache.ts";
import type { SubscribeTarget } from "./library/api/message-api.ts";
import type { SubscribeOptions, Subscription } from "./library/api/subscription.ts";
import type { GivenClientOptions } from "./library/client/client-options.ts";
import type { ClientEvents, RejoiningClient } from "./library/client/rejoining-client.ts";
import type { EventualKeyspace } from "./library/eventual-api/eventual-keyspace.ts";
import type { Keyspaces } from "./library/eventual-api/keyspaces.ts";
import { ANY_COUNT, limitArguments } from "./requests/contracts/argument-counts.ts";

/** A client of one cluster. It holds no data and opens no port, and must be able to reach the cluster port of every member. */
export class CremaClient extends CremaCache {
  readonly #client: RejoiningClient;

  private constructor(client: RejoiningClient) {
    super(() => client.current);
    this.#client = client;
  }

  /**
   * Connects, and resolves once one of `nodes` has sent the member list. The client then follows membership changes,
   * even if all of `nodes` are replaced.
   *
   * Rejects with `TypeError` or `RangeError` for invalid options, with CREMA_PROTOCOL if the cluster is below
   * version 9, and with CREMA_UNREACHABLE, CREMA_ABORTED, CREMA_NOT_AUTHENTICATED, CREMA_SECRET_MISMATCH,
   * CREMA_SECRET_INVALID or CREMA_CERTIFICATE_INVALID.
   */
  static async connect(options: GivenClientOptions): Promise<CremaClient> {
    const { openClient } = await import("./runtime/run/open-client.ts");
    return new CremaClient(await openClient(options));
  }

  /** The zone in which this client prefers to read: the option `zone`, or else the nearest one once that is measured. Empty if there is none. */
  get zone(): string {
    return this.#client.current.zone;
  }

  /**
   * Returns a client at once, also while the cluster is down. The client keeps trying to connect until it is closed, and emits
   * `connected` and `disconnected`. Until it has connected, a call waits for up to its timeout, and then rejects with CREMA_UNREACHABLE.
   *
   * Rejects with `TypeError` or `RangeError` for invalid options, and with CREMA_ABORTED, CREMA_SECRET_INVALID or
   * CREMA_CERTIFICATE_INVALID.
   */
  static async create(options: GivenClientOptions): Promise<CremaClient> {
    const { createClient } = await import("./runtime/run/open-client.ts");
    return new CremaClient(await createClient(options));
  }

  /** Whether a member with data responded when the client last asked. It does not say whether every shard has a majority. */
  get isConnected(): boolean {
    return this.#client.isConnected;
  }

  /**
   * Adds a listener, and returns a function that removes it. `connected` and `disconnected` report changes of {@link isConnected}.
   * `rejoined`: the cluster was replaced by a new one, and the client now uses that. Its locks are lost, its watches and subscriptions have ended, and
   * versions that it returned earlier are meaningless.
   */
  on<Type extends keyof ClientEvents>(type: Type, listener: (event: ClientEvents[Type]) => void): () => void {
    return this.#client.on(type, listener);
  }

  /**
   * Like {@link CremaNode.publish}, through one member. A call that fails as `ambiguous` may have delivered its message.
   */
  publish(channel: string, message: CacheValue): Promise<number> {
    return this.#client.publish(channel, message);
  }

  /**
   * Like {@link CremaNode.subscribe}, through one member. If that member is lost, the subscription continues on another, without the
   * messages that were published in between. Iteration fails with CREMA_NOT_ALLOWED if the user may not subscribe.
   */
  subscribe(
    channels: SubscribeTarget | readonly SubscribeTarget[],
    options: SubscribeOptions = {},
  ): Subscription {
    return this.#client.subscribe(channels, options);
  }

  /**
   * Like {@link CremaNode.eventual}, with each call carried out by a member. A call that fails as `ambiguous` may have
   * been applied.
   */
  eventual(keyspace: string): EventualKeyspace {
    return this.#client.eventual(keyspace);
  }

  /** Manages eventual keyspaces, like {@link CremaNode.keyspaces}. */
  get keyspaces(): Keyspaces {
    return this.#client.allKeyspaces;
  }

  /** Disconnects, and the cluster releases this client's state. Pending calls fail with CREMA_CLOSED. Idempotent. */
  close(): Promise<void> {
    return this.#client.close();
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

limitArguments<Omit<CremaClient, keyof CremaCache>>(CremaClient.prototype, {
  sync: { eventual: 1, on: 2, subscribe: 2 },
  async: { close: ANY_COUNT, publish: 2 },
});
