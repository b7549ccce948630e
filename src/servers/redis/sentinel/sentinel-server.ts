/**
 * The Sentinel port: a second Redis server with the same users and certificate, but with Sentinel's commands and channels. It follows the
 * cluster, publishes changes to its subscribers, and moves the clients of the Redis port.
 * @see docs/decisions/0067-sentinel.md
 */
import type { Address } from "../../../foundation/base/address.ts";
import { Glob } from "../../../foundation/base/glob.ts";
import { PubSub } from "../../../requests/pubsub/pubsub.ts";
import type { SentinelApi, SentinelNode, SentinelView } from "../../admin/sentinel-api.ts";
import type { ClientServices } from "../client.ts";
import { runIdOf } from "../info-text.ts";
import type { Subscriber } from "../messages/subscriber.ts";
import { openRespServer, type RespServer, type RespServerOptions } from "../resp-server.ts";
import type { TlsCertificate } from "../resp-tls.ts";
import { ClientMover, without } from "./client-mover.ts";
import { choosePrimary } from "./primary-choice.ts";
import { sentinelCommands } from "./sentinel-commands.ts";
import { seesReplicas, sentinelId } from "./sentinel-replies.ts";

const REFRESH_MS = 100;
/** The time that subscribers get to receive the last events before the port closes. */
const CLOSE_TIMEOUT_MS = 1_500;
/** Events that trigger a refresh at once, because the node may close or be queried right after them. */
const URGENT_EVENTS: ReadonlySet<string> = new Set(["ready", "map-changed", "leaving", "stopping"]);

export interface SentinelDeps {
  readonly name: string;
  readonly directory: SentinelApi;
  /** The services of the Redis port. */
  readonly redis: ClientServices;
}

export class SentinelServer {
  readonly #server: RespServer;
  readonly #deps: SentinelDeps;
  readonly #state: { view: SentinelView };
  readonly #mover: ClientMover;
  readonly #timer: NodeJS.Timeout;
  readonly #stopListening: () => void;
  /** The last view that had a primary. */
  #published: SentinelView;

  private constructor(server: RespServer, deps: SentinelDeps, state: { view: SentinelView }) {
    this.#server = server;
    this.#deps = deps;
    this.#state = state;
    this.#published = state.view;
    // Workers share the Sentinel port, so another process may have answered a client.
    this.#mover = new ClientMover(
      deps.redis.clients,
      () => deps.redis.workers !== null || server.services.stats.connectionsAccepted > 0,
    );
    this.#timer = setInterval(() => this.#refresh(), REFRESH_MS);
    this.#stopListening = deps.redis.admin.onEvent(({ type }) => {
      if (URGENT_EVENTS.has(type)) this.#refresh();
    });
  }

  /** `options`: as for the Redis port. Rejects with `CREMA_ADDRESS_IN_USE` when the port is taken. */
  static async open(options: RespServerOptions, deps: SentinelDeps): Promise<SentinelServer> {
    const { clock, accessLog } = deps.redis;
    const state = { name: deps.name, view: { primaries: [], sentinels: [], known: [] } };
    // Calls between workers and reports of long turns have one receiver, which is the Redis port.
    const { workers: _workers, turns: _turns, ...shared } = options;
    const server = await openRespServer({
      ...shared,
      messages: new PubSub({ clock, peers: () => [], whenUp: () => {} }),
      sentinel: { commands: sentinelCommands(state), accessLog },
    });
    return new SentinelServer(server, deps, state);
  }

  get address(): Address {
    return this.#server.address;
  }

  /** @see RespServer.renewCertificate */
  renewCertificate(certificate: TlsCertificate): void {
    this.#server.renewCertificate(certificate);
  }

  /** Idempotent. @see RespServer.close */
  close(graceful = true): Promise<void> {
    clearInterval(this.#timer);
    this.#stopListening();
    return this.#server.close({ graceful, timeoutMs: CLOSE_TIMEOUT_MS });
  }

  #refresh(): void {
    const { directory, redis } = this.#deps;
    const view = directory.refresh(this.address.port, redis.admin.notReadyReason() === null, runIdOf(redis));
    this.#state.view = view;
    this.#mover.update(view, redis.clock.nowMs());
    if (view.primaries.length > 0) this.#publishChanges(view);
  }

  /** Publishes changes of the view. A subscriber's primary may come from any sentinel, so all are notified of every withdrawn node. */
  #publishChanges(view: SentinelView): void {
    const { name } = this.#deps;
    const withdrawn = without(this.#published.primaries, view.primaries);
    const added = without(view.sentinels, this.#published.sentinels);
    const readied = without(view.primaries, this.#published.primaries);
    this.#published = view;
    if (withdrawn.length + added.length + readied.length === 0) return;
    for (const { subscriber, connection, libraryName } of this.#server.services.clients.values()) {
      const primary = subscriber && choosePrimary(view.primaries, connection.remoteAddress);
      if (subscriber === null || primary === null) continue;
      for (const old of withdrawn) {
        // node-redis does not subscribe to `+switch-master`.
        publish(subscriber, "+sdown", `master ${name} ${addressOf(old)}`);
        publish(subscriber, "+switch-master", `${name} ${addressOf(old)} ${addressOf(primary)}`);
      }
      const owner = `@ ${name} ${addressOf(primary)}`;
      for (const { id, host, sentinelPort } of added)
        publish(subscriber, "+sentinel", `sentinel ${sentinelId(id)} ${host} ${sentinelPort} ${owner}`);
      for (const node of seesReplicas(libraryName) ? readied : [])
        publish(subscriber, "+slave", `slave ${node.host}:${node.respPort} ${addressOf(node)} ${owner}`);
    }
  }
}

function addressOf({ host, respPort }: SentinelNode): string {
  return `${host} ${respPort}`;
}

function publish(subscriber: Subscriber, channel: string, text: string): void {
  const message = { kind: "channel", channel, text } as const;
  if (subscriber.names("channel").has(channel)) subscriber.hear(message, null);
  for (const pattern of subscriber.names("pattern"))
    if (new Glob(pattern).matches(channel)) subscriber.hear(message, pattern);
}
