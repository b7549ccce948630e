/**
 * All connections of one node: an outgoing link per peer, the incoming ones of others, and the doors through which
 * calls and bulk streams come. Requests go out on the outgoing link; answers travel back on the channel they came on.
 */
// @public

import { type Address, formatAddress, sameAddress } from "../../foundation/base/address.ts";
import { assert } from "../../foundation/base/assert.ts";
import { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { Acceptor } from "./acceptor.ts";
import type { Channel } from "./channel.ts";
import { type Dial, type DialDone, Dialler, type DialTarget } from "./dialler.ts";
import { FlushQueue } from "./flush-queue.ts";
import type { Identity, Proof, Purpose } from "./format/handshake-codec.ts";
import type { LinkContext } from "./frame-stream.ts";
import { errorOfObjection, type Objection, sameIdentity, tooOld } from "./handshake.ts";
import { type LinkCounters, newLinkCounters } from "./link-counters.ts";
import { type LinkOptions, resolveLinkOptions } from "./link-options.ts";
import type { Logins } from "./logins.ts";
import type { Connection, Streams } from "./network.ts";
import { type LinkWaiter, PeerLink } from "./peer-link.ts";

export interface PeerLinksConfig {
  readonly clock: Clock;
  readonly streams: Streams;
  readonly random: Random;
  /** Who this node is now. When the answer changes, call {@link PeerLinks.identityChanged}. */
  readonly identity: () => Identity;
  /** When a newer one is in force, call {@link PeerLinks.versionRaised}. Default: one that nobody raises. */
  readonly version?: ClusterVersion;
  /** The release of this program, for people. Default: it is not said. */
  readonly release?: string;
  readonly options?: Partial<LinkOptions>;
  /** As what peers are dialled: `client` by a program that is no member. Default `link`. */
  readonly purpose?: "link" | "client";
  /** The login of a client. `streams` must verify the node before they open. Default: none. */
  readonly proof?: Proof | undefined;
}

/** Hears the frames of one type on every link, either direction. `body` is valid during the call only. */
export type FrameRoute = (channel: Channel, body: Uint8Array) => void;

/** The links of one node. Set the callbacks before the first peer. */
export class PeerLinks {
  readonly counters: LinkCounters = newLinkCounters();
  readonly options: LinkOptions;
  readonly clock: Clock;
  readonly #identity: () => Identity;
  /** Of the connections: delays and numbers of streams. */
  readonly random: Random;
  readonly #context: LinkContext;
  readonly #dialler: Dialler;
  readonly #acceptor: Acceptor;
  readonly #peers = new Map<NodeId, PeerLink>();
  readonly #incoming = new Map<NodeId, Channel>();
  readonly #visitors = new Set<Channel>();
  #clients = 0;
  /** Asked for a sign of life, and not answered yet. */
  /** Whether `node` has said that it cannot answer now. Its silence then closes no link. */
  isBusy: (node: NodeId) => boolean = () => false;
  readonly #doubted = new Set<Channel>();
  readonly #handlers = new Map<Purpose, (channel: Channel) => void>();
  readonly #routes: (FrameRoute | undefined)[] = [];
  readonly #closeListeners: ((channel: Channel) => void)[] = [];
  #keepAliveTimer: Timer | null = null;
  #lastKeepAliveMs: number;
  #closed = false;

  /** The outgoing link to `node` is established. */
  onUp: (node: NodeId, channel: Channel) => void = () => {};
  /** The outgoing link to `node` is gone; null: a goodbye was said. Dialling again is not the caller's affair. */
  onDown: (node: NodeId, error: Error | null) => void = () => {};
  /**
   * An established link, either direction, broke without a goodbye: the fastest sign that the process `remote` died.
   * A sign only: gossip and consensus decide.
   */
  onLost: (remote: Identity, error: Error) => void = () => {};
  /** A frame whose type has no route. Answers to it go back on `channel`. `body` is valid during the call only. */
  onFrame: (channel: Channel, incoming: boolean, type: number, body: Uint8Array) => void = () => {};
  /** A link of either direction has sent all that it was given. */
  onDrain: (channel: Channel) => void = () => {};
  /** A ping on the outgoing link to `node` has returned. */
  onRoundTrip: (node: NodeId, roundTripMs: number, peerWallMs: number) => void = () => {};
  /** A node of another cluster was met. `dialled`: where this node found it; null: it came by itself. */
  onForeignCluster: (remote: Identity, dialled: Address | null) => void = () => {};
  /** A member of a cluster dialled while this node has none. */
  onClusterHeard: (remote: Identity) => void = () => {};
  /** At the address of `expected` another process answers: `expected` is not there any more. */
  onReplaced: (expected: NodeId, found: Identity) => void = () => {};
  /** A connection was made, whoever dialled; `release` is what the other end runs, empty when it does not say. */
  onMet: (remote: Identity, release: string) => void = () => {};
  /** A program was refused, whoever dialled, that does not speak what members have to. May be told again and again. */
  onTooOld: (remote: Identity, reason: string) => void = () => {};

  /** A dial failed, for a link or a call. */
  onDialFailed: (error: CremaError) => void = () => {};
  /** Called for every dial. Returns a connection through another member, or null to connect directly. */
  detour: (target: DialTarget) => Connection | null = () => null;
  /** Authenticates clients that log in as users; null: they are refused as too early. */
  logins: () => Logins | null = () => null;

  /** Called for each handshake in either direction that the rules allow. Returns the owner's reason to refuse it, such as `CREMA_REMOVED`, or null. */
  objection: (remote: Identity, purpose: Purpose) => Objection | null = () => null;
  /** Like {@link objection}, for an incoming handshake without a user login. @see dismissVisitors */
  objectionWithoutLogin: (remote: Identity, purpose: Purpose) => Objection | null = () => null;

  constructor(config: PeerLinksConfig) {
    this.clock = config.clock;
    this.options = resolveLinkOptions(config.options);
    this.#identity = config.identity;
    this.random = config.random;
    this.#context = {
      clock: config.clock,
      options: this.options,
      counters: this.counters,
      flushes: new FlushQueue(config.clock),
      version: config.version ?? new ClusterVersion(),
      release: config.release ?? "",
      purpose: config.purpose ?? "link",
      proof: config.proof,
    };
    this.#dialler = new Dialler(this.#context, config.streams, config.identity, {
      onForeignCluster: (remote, dialled) => this.onForeignCluster(remote, dialled),
      onReplaced: (expected, found) => this.onReplaced(expected, found),
      detour: (target) => this.detour(target),
      onDialFailed: (error) => this.onDialFailed(error),
      objection: (remote, purpose) => this.objection(remote, purpose),
      onTooOld: (remote, reason) => this.onTooOld(remote, reason),
    });
    this.#acceptor = new Acceptor(this.#context, config.identity, {
      objection: (remote, purpose) => this.objection(remote, purpose) ?? this.#objection(purpose),
      objectionWithoutLogin: (remote, purpose) => this.objectionWithoutLogin(remote, purpose),
      logins: () => this.logins(),
      onChannel: (channel) => this.#admit(channel),
      onForeignCluster: (remote) => this.onForeignCluster(remote, null),
      onClusterHeard: (remote) => this.onClusterHeard(remote),
      onTooOld: (remote, reason) => this.onTooOld(remote, reason),
    });
    config.streams.onConnection = (connection) => this.accept(connection);
    this.#lastKeepAliveMs = config.clock.nowMs();
    this.#scheduleKeepAlive();
  }

  /** Closes the connections of clients and callers that {@link objectionWithoutLogin} would now refuse. */
  dismissVisitors(): void {
    for (const channel of [...this.#visitors]) {
      const { login, purpose } = channel.terms;
      const objection = login === undefined ? this.objectionWithoutLogin(channel.remote, purpose) : null;
      if (objection !== null) channel.destroy(errorOfObjection(objection));
    }
  }

  /** Begins the handshake on an incoming connection. */
  accept(connection: Connection): void {
    if (this.#closed) connection.destroy();
    else this.#acceptor.accept(connection);
  }

  /** Makes `node` known at `address`, or moves it there. Nothing is dialled before it is needed. */
  setPeer(node: NodeId, address: Address): void {
    if (this.#closed || node === this.#identity().node) return;
    const known = this.#peers.get(node);
    if (known !== undefined) {
      if (sameAddress(known.address, address)) return;
      known.move(address);
      // A link that is up is kept, unless it led to an address that its machine has lost.
      this.doubt(node);
      return;
    }
    const link = new PeerLink(node, address, this.#context, this.random, this.#dialler, {
      onUp: (channel) => {
        channel.onFrame = this.#dispatcherOf(channel);
        channel.onDrain = () => this.onDrain(channel);
        channel.onRoundTrip = (roundTripMs, peerWallMs) => this.onRoundTrip(node, roundTripMs, peerWallMs);
        this.onMet(channel.remote, channel.terms.release);
        this.onUp(node, channel);
      },
      onDown: (channel, error) => {
        this.#tellClosed(channel);
        this.onDown(node, error);
        this.#reportLost(channel, error);
      },
    });
    this.#peers.set(node, link);
  }

  /** Forgets `node`: says goodbye in both directions and dials it no more. */
  removePeer(node: NodeId): void {
    this.#peers.get(node)?.close();
    this.#peers.delete(node);
    this.#incoming.get(node)?.close();
  }

  /** Where `node` is dialled; null when it is no peer. */
  addressOf(node: NodeId): Address | null {
    return this.#peers.get(node)?.address ?? null;
  }

  /** The outgoing link to `node`; null while it is down (and then it is dialled) or when `node` is no peer. */
  channel(node: NodeId): Channel | null {
    return this.#peers.get(node)?.channel() ?? null;
  }

  /**
   * Somebody waits for `node` in vain: its outgoing link is asked for a sign of life, and given up when none comes soon. A
   * connection whose other end is gone without a word would else be believed until the long silence of a keep-alive.
   */
  doubt(node: NodeId): void {
    const channel = this.#peers.get(node)?.established ?? null;
    if (channel === null || !channel.isOpen || this.#doubted.has(channel)) return;
    const { doubtTimeoutMs } = this.options;
    const askedAtMs = this.clock.nowMs();
    this.#doubted.add(channel);
    channel.ping();
    this.clock.setTimer(doubtTimeoutMs, () => {
      this.#doubted.delete(channel);
      const waitedMs = this.clock.nowMs() - askedAtMs;
      // Whoever was paused meanwhile has not listened.
      const overslept = waitedMs > 1.25 * doubtTimeoutMs;
      if (channel.lastHeardMs > askedAtMs || overslept || this.isBusy(node) || !channel.isOpen) return;
      this.counters.linksSilent++;
      channel.destroy(silent(node, waitedMs));
    });
  }

  /** When anything last came from `node`, by a link of either direction, in monotonic milliseconds; null without one. */
  lastHeardMs(node: NodeId): number | null {
    const outgoing = this.#peers.get(node)?.established ?? null;
    const incoming = this.#incoming.get(node) ?? null;
    if (outgoing === null || incoming === null) return (outgoing ?? incoming)?.lastHeardMs ?? null;
    return Math.max(outgoing.lastHeardMs, incoming.lastHeardMs);
  }

  /** Asks `node` for a sign of life, by the outgoing link; dials it when there is none. */
  ask(node: NodeId): void {
    this.channel(node)?.ping();
  }

  /** Somebody else has heard `node` alive: a link that is wanted is dialled now. */
  heard(node: NodeId): void {
    this.#peers.get(node)?.heard();
  }

  /** Dials `node` now if its link is down, however often that was in vain. For who asks once a second at most. */
  redial(node: NodeId): void {
    this.#peers.get(node)?.redial();
  }

  /** Replaces the outgoing link to `node`, because {@link PeerLinks.detour} now chooses another path. */
  reconnect(node: NodeId): void {
    this.#peers.get(node)?.reconnect();
  }

  /** Peers whose outgoing link is established. */
  get linkedPeers(): readonly NodeId[] {
    return [...this.#peers.keys()].filter((node) => this.isUp(node));
  }

  /** Since when `node` is dialled in vain because no direct connection comes about, in monotonic milliseconds; null when that is not so. */
  blockedSinceMs(node: NodeId): number | null {
    return this.#peers.get(node)?.blockedSinceMs ?? null;
  }

  /** Whether the outgoing link to `node` is established. Asks for nothing. */
  isUp(node: NodeId): boolean {
    return this.#peers.get(node)?.established?.isOpen ?? false;
  }

  /** Incoming channels of all purposes. */
  get connections(): number {
    return this.#incoming.size + this.#visitors.size;
  }

  /** Incoming channels of clients. */
  get clients(): number {
    return this.#clients;
  }

  /** Calls `waiter` once, when the link to `node` is up or the present attempt has failed; perhaps at once. */
  whenUp(node: NodeId, waiter: LinkWaiter): void {
    const link = this.#peers.get(node);
    if (link !== undefined) link.whenUp(waiter);
    else waiter(null, new CremaError("CREMA_UNREACHABLE", `node ${node} is not a peer of this node`));
  }

  /** Dials on behalf of calls and bulk streams. */
  dial(target: DialTarget, done: DialDone): Dial {
    return this.#dialler.dial(target, done);
  }

  /** Who serves incoming channels of `purpose`. Once per purpose; without it they are refused. */
  setChannelHandler(purpose: Exclude<Purpose, "link">, enter: (channel: Channel) => void): void {
    assert(!this.#handlers.has(purpose), "one door per purpose", { purpose });
    this.#handlers.set(purpose, enter);
  }

  /** Who hears frames of `type` instead of {@link PeerLinks.onFrame}. Once per type. */
  setRoute(type: number, route: FrameRoute): void {
    assert(this.#routes[type] === undefined, "one route per frame type", { type });
    this.#routes[type] = route;
  }

  /** `listener` hears of every link channel that closed, either direction, before `onDown` and `onLost`. */
  addCloseListener(listener: (channel: Channel) => void): void {
    this.#closeListeners.push(listener);
  }

  /** Whoever calls this will write at the end of this turn, and then flush; nothing leaves before that. */
  awaitWriter(): void {
    this.#context.flushes.awaitWriter();
  }

  /** Sends what was written in this turn now instead of at its end. */
  flush(): void {
    this.#context.flushes.flush();
  }

  /** The identity changed: links made under the old one are closed. */
  identityChanged(): void {
    const identity = this.#identity();
    for (const link of this.#peers.values()) this.#closeIfStale(link.established, identity);
    for (const channel of this.#incoming.values()) this.#closeIfStale(channel, identity);
  }

  /** A newer cluster version is in force: from here on no link and no stream leads to a program that does not speak it. */
  versionRaised(): void {
    for (const link of this.#peers.values()) this.#closeIfTooOld(link.established);
    for (const channel of this.#incoming.values()) this.#closeIfTooOld(channel);
    for (const channel of this.#visitors) if (channel.terms.purpose === "bulk") this.#closeIfTooOld(channel);
  }

  /**
   * Gives up every connection, of either direction, and dials anew what is wanted: those of an address that this machine has lost hear
   * nothing any more, and nobody tells them.
   */
  restart(reason: string): void {
    const channels = [...this.#peers.values()].map(({ established }) => established);
    for (const channel of [...channels, ...this.#incoming.values(), ...this.#visitors])
      channel?.destroy(new CremaError("CREMA_UNREACHABLE", reason, { retryable: true }));
  }

  /** Says goodbye to everybody. Idempotent. The streams are the caller's to close. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#keepAliveTimer?.cancel();
    this.#acceptor.close();
    for (const link of this.#peers.values()) link.close();
    this.#peers.clear();
    for (const channel of this.#incoming.values()) channel.close();
    for (const channel of this.#visitors) channel.close();
  }

  #objection(purpose: Purpose): Objection | null {
    if (purpose !== "link" && !this.#handlers.has(purpose)) {
      return { code: "CREMA_NOT_READY", message: `this node does not accept ${purpose} connections yet` };
    }
    const { incomingMax, clientsMax } = this.options;
    if (purpose === "client" && this.#clients >= clientsMax)
      return { code: "CREMA_BUSY", message: `this node has reached its limit of ${clientsMax} clients` };
    if (this.connections < incomingMax) return null;
    return { code: "CREMA_BUSY", message: `this node has reached its limit of ${incomingMax} connections` };
  }

  #admit(channel: Channel): void {
    const { release, login } = channel.terms;
    // The handler of calls serves every method, so a user's call goes to the handler of clients.
    const purpose = login === undefined ? channel.terms.purpose : "client";
    if (login === undefined) this.onMet(channel.remote, release);
    if (purpose === "link") {
      this.#admitLink(channel);
      return;
    }
    const isClient = purpose === "client";
    this.#visitors.add(channel);
    if (isClient) this.#clients++;
    const stopObserving = login?.onRevoked(() => channel.destroy(new Error("the login was revoked")));
    channel.onRelease = () => {
      stopObserving?.();
      this.#visitors.delete(channel);
      if (isClient) this.#clients--;
    };
    this.#handlers.get(purpose)?.(channel);
  }

  #admitLink(channel: Channel): void {
    const node = channel.remote.node;
    const previous = this.#incoming.get(node);
    this.#incoming.set(node, channel);
    channel.onFrame = this.#dispatcherOf(channel);
    channel.onDrain = () => this.onDrain(channel);
    channel.onClose = (error) => {
      const current = this.#incoming.get(node) === channel;
      if (current) this.#incoming.delete(node);
      this.#tellClosed(channel);
      if (current) this.#reportLost(channel, error);
    };
    previous?.destroy(new Error("the peer reconnected"));
    this.#peers.get(node)?.heard();
  }

  #dispatcherOf(channel: Channel): Channel["onFrame"] {
    return (type, body) => {
      const route = this.#routes[type];
      if (route !== undefined) route(channel, body);
      else this.onFrame(channel, channel.terms.incoming, type, body);
    };
  }

  #reportLost(channel: Channel, error: Error | null): void {
    if (error === null || this.#closed) return;
    this.counters.linksLost++;
    this.onLost(channel.remote, error);
  }

  #tellClosed(channel: Channel): void {
    for (const listener of this.#closeListeners) listener(channel);
  }

  #closeIfStale(channel: Channel | null, identity: Identity): void {
    if (channel !== null && !sameIdentity(channel.terms.local, identity)) channel.close();
  }

  #closeIfTooOld(channel: Channel | null): void {
    const { current } = this.#context.version;
    if (channel === null || channel.terms.protocol >= current) return;
    const { message } = tooOld(formatAddress(channel.remote.address), channel.terms.protocol, current);
    this.onTooOld(channel.remote, message);
    channel.close();
  }

  #scheduleKeepAlive(): void {
    this.#keepAliveTimer = this.clock.setTimer(this.options.pingIntervalMs, () => {
      this.#keepAlive();
      this.#scheduleKeepAlive();
    });
  }

  /** After a pause of this process the silence it slept through is nobody's fault. */
  #keepAlive(): void {
    const nowMs = this.clock.nowMs();
    const overslept = nowMs - this.#lastKeepAliveMs >= 2 * this.options.pingIntervalMs;
    this.#lastKeepAliveMs = nowMs;
    for (const link of this.#peers.values()) this.#keepChannelAlive(link.established, nowMs, overslept);
    for (const channel of this.#incoming.values()) this.#keepChannelAlive(channel, nowMs, overslept);
    for (const channel of this.#visitors) this.#keepChannelAlive(channel, nowMs, overslept);
  }

  #keepChannelAlive(channel: Channel | null, nowMs: number, overslept: boolean): void {
    if (channel === null) return;
    if (overslept || this.isBusy(channel.remote.node)) channel.forgiveSilence();
    const silent = channel.keepAlive(nowMs, this.options.pingIntervalMs, this.options.silenceTimeoutMs);
    if (silent) this.counters.linksSilent++;
  }
}

function silent(node: NodeId, silentMs: number): CremaError {
  return new CremaError("CREMA_UNREACHABLE", `node ${node} sent nothing for ${Math.round(silentMs)} ms`, {
    retryable: true,
  });
}
