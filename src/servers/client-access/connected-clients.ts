/** Tracks the `CremaClient` programs that are connected to this node, and adds their requests to the node's request meter. */
// @public
import { CremaError, type CremaErrorCode } from "../../foundation/base/errors.ts";
import type { BootNonce, NodeId } from "../../foundation/base/ids.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { LockOwner } from "../../requests/traffic/activity.ts";
import { CLIENT_NAME, CLIENT_REPORT, type ClientReport } from "../../requests/traffic/client-report.ts";
import { RecentRate } from "../../requests/traffic/recent-rate.ts";
import type { RequestMeter, RequestOrigin } from "../../requests/traffic/request-meter.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";

/** A client that has blocked its event loop is reported for this long, even if it disconnects. */
const STALL_REPORTED_MS = 60_000;
const STALLS_REPORTED_MAX = 5;
const DEPARTED_MAX = 256;

export interface ConnectedClient {
  /** The client's newest connection. */
  readonly channel: Channel;
  readonly connectedAtMs: number;
  /** The rate of the client's requests that this node has counted. */
  readonly rate: RecentRate;
  readonly origin: RequestOrigin;
  /** The name that the client has given itself, as a binary string; empty if it has none. */
  readonly name: string;
}

/** Describes `client` for the lists of clients and locks. */
export function ownerOf({ channel: { remote, remoteHost, terms }, name }: ConnectedClient): LockOwner {
  return { kind: "client", id: remote.node, name, user: terms.login?.user.name ?? null, address: remoteHost };
}

export class ConnectedClients {
  readonly #meter: RequestMeter;
  readonly #clock: Clock;
  readonly #clients = new Map<NodeId, ConnectedClient>();
  /** The named clients that have most recently disconnected, oldest first. A holder that hangs or dies keeps its lock for a while. */
  readonly #departed = new Map<BootNonce, LockOwner>();
  /** The clients that have most recently blocked their event loops, latest first. */
  #stalls: readonly { readonly client: string; readonly atMs: number }[] = [];

  constructor(meter: RequestMeter, calls: Rpc, clock: Clock) {
    this.#meter = meter;
    this.#clock = clock;
    calls.handle(CLIENT_REPORT, (report, from) => this.#record(this.#callerOf(from.node), report));
    calls.handle(CLIENT_NAME, (name, from) => {
      const client = this.#callerOf(from.node);
      const { address } = client.origin;
      const origin = {
        description: `client ${name} (${from.node}) at ${address}`,
        address,
        name: binaryFromText(name),
      };
      this.#clients.set(from.node, { ...client, origin, name: origin.name });
    });
  }

  all(): IterableIterator<ConnectedClient> {
    return this.#clients.values();
  }

  /** The connected and recently disconnected clients, by the boot nonces that lock tables name them with. */
  owners(): readonly (readonly [BootNonce, LockOwner])[] {
    const connected = [...this.all()].map((client) => [client.channel.remote.boot, ownerOf(client)] as const);
    return [...this.#departed, ...connected];
  }

  /** Returns a sentence for each client whose requests have recently timed out because its event loop was blocked. */
  stallProblems(): readonly string[] {
    return this.#stalls
      .filter(({ atMs }) => this.#clock.nowMs() - atMs < STALL_REPORTED_MS)
      .map(({ client }) => `${client} blocks its own event loop, so its requests time out`);
  }

  opened(channel: Channel): void {
    const { remote, remoteHost } = channel;
    const connectedAtMs = this.#clock.nowMs();
    const origin = {
      description: `client ${remote.node} at ${remoteHost}`,
      address: remoteHost,
      name: `CremaClient-${remote.node}`,
    };
    const rate = new RecentRate(connectedAtMs);
    this.#clients.set(remote.node, { channel, connectedAtMs, rate, origin, name: "" });
  }

  closed(channel: Channel): void {
    const { node, boot } = channel.remote;
    const client = this.#clients.get(node);
    if (client?.channel !== channel) return;
    this.#clients.delete(node);
    if (client.name === "") return;
    this.#departed.delete(boot);
    this.#departed.set(boot, { ...ownerOf(client), isDisconnected: true });
    const [oldest = boot] = this.#departed.keys();
    if (this.#departed.size > DEPARTED_MAX) this.#departed.delete(oldest);
  }

  #callerOf(node: NodeId): ConnectedClient {
    const client = this.#clients.get(node);
    if (client === undefined) throw new CremaError("CREMA_PROTOCOL", "the caller is not a connected client");
    return client;
  }

  #record({ channel, rate, origin }: ConnectedClient, report: ClientReport): void {
    const meter = this.#meter;
    const counts = meter.counts.client;
    const before = counts.reads.total + counts.writes.total;
    counts.reads.merge(report.reads.counts, report.reads.totalMs);
    counts.writes.merge(report.writes.counts, report.writes.totalMs);
    counts.failures += report.failures;
    if (report.stalled) {
      counts.stalled += report.stalled;
      const others = this.#stalls.filter(({ client }) => client !== origin.description);
      this.#stalls = [{ client: origin.description, atMs: this.#clock.nowMs() }, ...others].slice(
        0,
        STALLS_REPORTED_MAX,
      );
    }
    rate.add(counts.reads.total + counts.writes.total - before, this.#clock.nowMs());
    for (const { name, code, message, tookMs } of report.errors) {
      // The code needs no check, because the log ignores unknown codes. Control characters are removed, because they could forge
      // a log line.
      const error = new CremaError(code as CremaErrorCode, message.replace(/\p{Cc}/gu, " "));
      meter.logFailure(name, error, tookMs, origin);
    }
    for (const slow of report.slowest)
      if (slow.tookMs >= meter.slowLog.slowMs) meter.keepSlow(slow, slow.tookMs, origin);
    const user = channel.terms.login?.user;
    for (const [key, reads, writes] of report.keys)
      if (
        user === undefined ||
        someRules(user, (rules) => rules.mayUse(key, "read") || rules.mayUse(key, "write"))
      )
        meter.hotKeys.add(key, reads, writes);
  }
}
