/**
 * Lets a node reach its advertised address, and those of the other workers of its machine, from behind a NAT or port mapping that
 * works only from outside. It applies to every dial, so seeds, providers, `join()` and founding all find the node itself there.
 *
 * The advertised address is still tried first. If another process answers there by mistake, this node must meet it and not take
 * itself for its own seed.
 */
// @public
import { type Address, isWildcardHost } from "../../foundation/base/address.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { WorkerContext } from "../../foundation/ports/worker.ts";
import { EventThrottle } from "../../foundation/scheduler/event-throttle.ts";
import { FallbackConnection } from "./fallback-connection.ts";
import type { Datagrams, Resolver, Streams } from "./network.ts";

const RESOLVE_EVERY_MS = 10_000;

export interface OwnRouteDeps {
  readonly clock: Clock;
  readonly resolver: Resolver;
  readonly advertised: Address;
  readonly bound: Address;
  /** The position of this worker on its machine, whose workers have consecutive ports. It is absent if the node has no workers. */
  readonly worker?: Pick<WorkerContext, "number" | "count"> | undefined;
}

export class OwnRoute {
  readonly #deps: OwnRouteDeps;
  /** The addresses behind the advertised host, if that is a name. */
  #resolved: readonly string[] = [];
  readonly #lookups = new EventThrottle(RESOLVE_EVERY_MS);

  constructor(deps: OwnRouteDeps) {
    this.#deps = deps;
    this.#resolve();
  }

  /**
   * Returns the local address of the process that advertises `to`. Returns null unless that process is this node or a worker of
   * its machine.
   */
  localAddressOf(to: Address): Address | null {
    const { advertised, bound, worker = { number: 1, count: 1 } } = this.#deps;
    const offset = to.port - advertised.port;
    const number = worker.number + offset;
    if (number < 1 || number > Math.max(worker.number, worker.count)) return null;
    this.#resolve();
    const host = to.host.toLowerCase();
    if (host !== advertised.host.toLowerCase() && !this.#resolved.includes(host)) return null;
    return { host: isWildcardHost(bound.host) ? "127.0.0.1" : bound.host, port: bound.port + offset };
  }

  streams(inner: Streams): Streams {
    const routed: Streams = {
      local: inner.local,
      onConnection: (connection) => connection.destroy(),
      close: () => inner.close(),
      connect: (to, timeoutMs) => {
        const local = this.localAddressOf(to);
        const direct = inner.connect(to, timeoutMs);
        if (local === null) return direct;
        return new FallbackConnection(this.#deps.clock, direct, () => inner.connect(local, timeoutMs));
      },
    };
    inner.onConnection = (connection) => routed.onConnection(connection);
    return routed;
  }

  /** Datagrams have no fallback, so those to other workers always take the local route. */
  datagrams(inner: Datagrams): Datagrams {
    const routed: Datagrams = {
      local: inner.local,
      onMessage: () => {},
      close: () => inner.close(),
      send: (to, bytes) => {
        const isOwnPort = to.port === this.#deps.advertised.port;
        inner.send((isOwnPort ? null : this.localAddressOf(to)) ?? to, bytes);
      },
    };
    inner.onMessage = (from, bytes) => routed.onMessage(from, bytes);
    return routed;
  }

  /**
   * Refreshes the addresses of the advertised host. A failed lookup keeps the last result. A name with several addresses of one
   * family is ignored, because it stands for several machines.
   */
  #resolve(): void {
    const { clock, resolver, advertised } = this.#deps;
    if (!this.#lookups.allow(clock.nowMs())) return;
    void resolver.resolve(advertised).then((found) => {
      const hosts = found.map(({ host }) => host);
      const families = new Set(hosts.map((host) => host.includes(":")));
      if (hosts.length > 0) this.#resolved = families.size === hosts.length ? hosts : [];
    });
  }
}
