/**
 * The Redis door: listens, keeps the list of clients, and closes in an orderly way. What a connection does is in
 * `resp-connection.ts`, what a command does in `commands/`.
 */

import { createServer, type Server, type Socket } from "node:net";
import type { RuleSet } from "../../execution/access/rule-set.ts";
import type { User } from "../../execution/access/user.ts";
import type { UserStore } from "../../execution/access/user-store.ts";
import { Users } from "../../execution/access/users.ts";
import { AbsoluteExpiries } from "../../execution/commands/keys/absolute-expiries.ts";
import type { Address } from "../../foundation/base/address.ts";
import { assert } from "../../foundation/base/assert.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import { NO_TURN_NOTES, type TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import { Accepting } from "../../network/net/accepting.ts";
import { SharedInput } from "../../network/net/shared-input.ts";
import { SystemClock } from "../../network/net/system-clock.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import { PublisherTurns } from "../../requests/pubsub/publisher-turns.ts";
import type { PubSubApi } from "../../requests/pubsub/pubsub-api.ts";
import { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { ChangeApi } from "../../streams/changes/change-tap.ts";
import type { KeyspaceEvents } from "../../streams/changes/keyspace-events.ts";
import type { AdminApi, RuntimeConfig } from "../admin/admin-api.ts";
import type { ServedClientsApi } from "../admin/member-clients-api.ts";
import type { OtherWorkers } from "../admin/other-workers.ts";
import { refusalOfAccess } from "./access-check.ts";
import { AccessLog } from "./access-log.ts";
import type { Client, ClientServices } from "./client.ts";
import { keepReadingAfterFailedWrite, type SocketOpener } from "./client-socket.ts";
import { RemoteMonitors } from "./cluster/remote-monitors.ts";
import { servedClients } from "./cluster/served-clients.ts";
import { rightsOf } from "./command-rights.ts";
import { COMMAND_SPECS } from "./command-specs.ts";
import { CommandTable, type ServerCommand } from "./command-table.ts";
import { CommandTimes } from "./command-times.ts";
import { SAMPLE_INTERVAL_MS, StatSamples } from "./info/stat-samples.ts";
import { LatencyEvents } from "./latency-events.ts";
import { listen, type SharedListen } from "./listen.ts";
import type { Logger } from "./logger.ts";
import { MessageTexts } from "./messages/message-texts.ts";
import { Monitors } from "./monitors.ts";
import { PauseGate } from "./pause-gate.ts";
import type { LongRequests } from "./pipeline/long-requests.ts";
import { ReplicationStreams } from "./replicas/replication-stream.ts";
import { type ConnectionOwner, RespConnection } from "./resp-connection.ts";
import { type RespLimits, resolveRespLimits } from "./resp-options.ts";
import { RespStats } from "./resp-stats.ts";
import { type TlsCertificate, type TlsHandler, TlsListener } from "./resp-tls.ts";
import { KnownScripts } from "./scripts/known-scripts.ts";
import { type NodeFacts, ServerSettings } from "./server-settings.ts";
import { TrackingTable } from "./tracking/tracking-table.ts";
import { TurnAllowance, WRITE_STEPS } from "./turn-allowance.ts";
import { WorkerCallHandlers } from "./workers/worker-calls.ts";

/** The longest time for which a reply waits for the later replies of its pipeline. */
const WITHHELD_MS_MAX = 25;

const SUBSCRIBE_COMMANDS = {
  channel: "subscribe",
  pattern: "psubscribe",
  "shard-channel": "ssubscribe",
} as const;

/**
 * Ends what a change of users no longer allows on Redis connections, wherever the change came from.
 *
 * Closes the connections of `signedOut` and those with a stream that is now forbidden, and fails forbidden blocked commands.
 */
function enforceUsers(clients: Iterable<Client>, signedOut: readonly User[]): void {
  for (const client of clients) {
    const isSignedOut = signedOut.includes(client.user);
    if (!isSignedOut && mayKeepStreams(client)) {
      unblockIfForbidden(client);
      continue;
    }
    if (isSignedOut) client.user = client.services.users.nobody;
    if (client.isChangingUsers) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
}

/** These send data without further requests, so no later access check would stop them. */
function mayKeepStreams(client: Client): boolean {
  const { user, replica, tracking, subscriber, services } = client;
  if (services.users.isSuspended(user))
    return (
      replica === null &&
      tracking === null &&
      client.waiting === null &&
      subscriber?.isListening !== true &&
      !services.monitors.has(client)
    );
  const may = (allows: (rules: RuleSet) => boolean): boolean => user.isOn && someRules(user, allows);
  if (user.isOn && (user.isUnrestricted || services.mode === "sentinel")) return true;
  if (replica !== null && !may((rules) => rules.mayRun(replica.command) && rules.mayReadAll)) return false;
  if (services.monitors.has(client) && !may((rules) => rules.mayRun("monitor"))) return false;
  if (tracking !== null && !may((rules) => rules.mayRun("client", "tracking"))) return false;
  return (
    subscriber?.hearsOnly((name, kind) =>
      may((rules) => rules.mayRun(SUBSCRIBE_COMMANDS[kind], name) && rules.mayHear(name, kind === "pattern")),
    ) ?? true
  );
}

function unblockIfForbidden(client: Client): void {
  const refusal = client.waitingRequest && refusalOfAccess(client.waitingRequest);
  if (refusal === null) return;
  client.unblockedWith = refusal;
  client.waiting?.stop();
}

export interface RespServerOptions {
  readonly host: string;
  /** 0 binds any free port. */
  readonly port: number;
  /** Both are set in a worker of `crema-node --workers`. */
  readonly listen?: SharedListen;
  readonly workers?: OtherWorkers;
  readonly shardApi: RequestApi;
  readonly admin: AdminApi;
  readonly messages: PubSubApi;
  readonly changes: ChangeApi;
  readonly keyspaceEvents: KeyspaceEvents;
  readonly tuning: RuntimeConfig;
  readonly logger: Logger;
  /** The version of crema, for HELLO's neighbours in INFO. */
  readonly cremaVersion: string;
  /** What the node knows about itself and clients ask of CONFIG. Default: memory only, no limit. */
  readonly facts?: NodeFacts;
  readonly limits?: Partial<RespLimits>;
  readonly isBehindSentinel?: boolean;
  /** Default 1. */
  readonly firstClientId?: number;
  /** Connections for which the process has descriptors: CONFIG SET maxclients goes no further. Default: any number. */
  readonly clientsPossible?: number;
  /** One deadline for everything a request sets in motion. Default 5,000 ms. */
  readonly requestTimeoutMs?: number;
  /** Default `shard`. */
  /** Who may come in, and do what. Default: everybody may do everything. */
  readonly users?: Users;
  /** Where they are kept. Default: nowhere. */
  readonly userStore?: UserStore | null;
  /** Connections are accepted but not read until it resolves. Default: they are read at once. */
  readonly usersKnown?: Promise<void>;
  /** Connections are encrypted with it. Default: they are not. */
  readonly certificate?: TlsCertificate;
  /** Hears what the event loop is spent on. Default: nobody. */
  readonly turns?: TurnNotes;
  /** Counts requests, and logs slow and failed ones. Default: one that logs nothing. */
  readonly meter?: RequestMeter;
  /** The budget for large requests and replies, which all servers of a process share. Default: one for this server. */
  readonly transit?: TransitBudget;
  /** Makes it a Sentinel port, which has only `commands` and notes failed logins in the Redis port's `accessLog`. */
  readonly sentinel?: { readonly commands: readonly ServerCommand[]; readonly accessLog: AccessLog };
}

export interface RespServer {
  /** Where it listens, with the real port. */
  readonly address: Address;
  readonly services: ClientServices;
  readonly stats: RespStats;
  readonly settings: ServerSettings;
  readonly servedClients: ServedClientsApi;
  /** @see WorkerCallHandlers.copySettings */
  copySettings(): Promise<void>;
  /** New connections are encrypted with `certificate`. Throws when it is none; only for a server that was opened with one. */
  renewCertificate(certificate: TlsCertificate): void;
  /**
   * Stops listening. Graceful: stops reading, answers what was read, then closes each connection, for at most
   * `timeoutMs` (default 5,000); else closes at once. Idempotent: later calls wait for the first.
   */
  close(options?: RespCloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface RespCloseOptions {
  readonly graceful?: boolean;
  readonly timeoutMs?: number;
}

const REQUEST_TIMEOUT_MS = 5_000;
const CLOSE_TIMEOUT_MS = 5_000;
const SOCKETS = Object.freeze({
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  /** As Redis' tcp-keepalive. */
  keepAliveInitialDelay: 300_000,
});

/** Opens the door. Rejects with `CREMA_ADDRESS_IN_USE` when the port is taken. */
export async function openRespServer(options: RespServerOptions): Promise<RespServer> {
  const shardApi = new RedisServer(options, new SystemClock());
  await shardApi.open(options);
  return shardApi;
}

type UnboundOptions = Omit<RespServerOptions, "host" | "port" | "listen">;

/** A server without a port. */
export interface UnboundRespServer extends Pick<RespServer, "stats" | "settings"> {
  /** Serves a connection that the caller has accepted. */
  connect(open: SocketOpener): void;
}

/** For the simulator. Connections, data commands, transactions and scripts use no other time than that of `clock`. */
export function createUnboundRespServer(options: UnboundOptions, clock: Clock): UnboundRespServer {
  return new RedisServer(options, clock);
}

class RedisServer implements RespServer, ConnectionOwner, TlsHandler {
  readonly services: ClientServices;
  readonly servedClients: ServedClientsApi;
  readonly limits: RespLimits;
  readonly logger: Logger;
  readonly stats: RespStats;
  readonly #input = new SharedInput();
  readonly allowance: TurnAllowance;
  readonly longRequests: LongRequests = new Map();
  readonly #server: Server;
  /** null: nothing is encrypted. */
  readonly #tls: TlsListener | null;
  readonly #workerCalls: WorkerCallHandlers | null;
  readonly #remoteMonitors: RemoteMonitors;
  #accepting: Accepting | null = null;
  readonly #clients = new Map<number, Client>();
  readonly #connections = new Set<RespConnection>();
  #toFlush: RespConnection[] = [];
  #flushScheduled = false;
  /** The connections that have withheld output since their shared timer was set. */
  readonly #withholding = new Set<RespConnection>();
  #address: Address = { host: "", port: 0 };
  #sampler: NodeJS.Timeout | undefined;
  #nextClientId: number;
  #closing: Promise<void> | null = null;
  #onEmpty: () => void = () => {};
  readonly #stopEnforcing: () => void;
  /** Accepted before the users are known; null afterwards. */
  #held: Set<Socket> | null = null;

  constructor(options: UnboundOptions, clock: Clock) {
    this.allowance = new TurnAllowance(clock);
    const requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    if (!(requestTimeoutMs > 0))
      throw new RangeError(`requestTimeoutMs must be > 0, got ${requestTimeoutMs}`);
    const commands = new CommandTable(options.sentinel?.commands ?? COMMAND_SPECS);
    this.limits = resolveRespLimits(options.limits);
    this.logger = options.logger;
    this.stats = new RespStats(commands.entries);
    const meter = options.meter ?? new RequestMeter(clock);
    const { slowLog, notes: requests } = meter;
    const users = options.users ?? new Users(rightsOf(COMMAND_SPECS));
    const trackingTable = new TrackingTable(options.changes, (id) => this.#clients.get(id)?.tracking ?? null);
    const turns = options.turns ?? NO_TURN_NOTES;
    const latency = new LatencyEvents(
      turns,
      () => options.shardApi.wallMs(),
      Number.isFinite(slowLog.slowMs) ? slowLog.slowMs : 0,
    );
    this.services = {
      mode: options.sentinel === undefined ? "standalone" : "sentinel",
      isBehindSentinel: options.isBehindSentinel ?? false,
      clock,
      shardApi: options.shardApi,
      admin: options.admin,
      workers: options.workers ?? null,
      tuning: options.tuning,
      messages: options.messages,
      messageTexts: new MessageTexts(),
      publishers: new PublisherTurns(clock, options.messages),
      pushLimits: this.limits,
      trackingTable,
      commands,
      users,
      userStore: options.userStore ?? null,
      accessLog: options.sentinel?.accessLog ?? new AccessLog(),
      settings: new ServerSettings(
        options.facts ?? { durable: false },
        this.limits.clientsMax,
        options.clientsPossible,
        {
          slowLog,
          latency,
          trackingTable,
          keyspaceEvents: options.keyspaceEvents,
          tuning: options.tuning,
          defaultUser: users.defaultUser,
        },
      ),
      stats: this.stats,
      samples: new StatSamples(this.stats, clock.nowMs()),
      moments: new AbsoluteExpiries(),
      scripts: new KnownScripts(),
      turns,
      meter,
      transit: options.transit ?? new TransitBudget(clock),
      requests,
      slowLog,
      latency,
      times: new CommandTimes(),
      monitors: new Monitors(),
      pause: new PauseGate(clock),
      replicationStreams: new ReplicationStreams(),
      logger: options.logger,
      clients: this.#clients,
      requestTimeoutMs,
      cremaVersion: options.cremaVersion,
      port: () => this.#address.port,
    };
    this.#nextClientId = options.firstClientId ?? 1;
    this.#remoteMonitors = new RemoteMonitors(this.services);
    this.servedClients = servedClients(this.services, this.#remoteMonitors);
    this.#workerCalls =
      options.workers === undefined ? null : new WorkerCallHandlers(this.services, options.workers);
    this.#stopEnforcing = users.onChange((signedOut) => enforceUsers(this.#clients.values(), signedOut));
    if (options.usersKnown !== undefined) {
      this.#held = new Set();
      void options.usersKnown.then(() => this.#releaseHeld());
    }
    const { certificate } = options;
    this.#tls = certificate === undefined ? null : new TlsListener(certificate, this, SOCKETS);
    this.#server = this.#tls?.server ?? createServer({ ...SOCKETS, pauseOnConnect: true });
    // Those who have not agreed on the encryption yet are no clients, but need descriptors, too.
    if (this.#tls !== null && options.clientsPossible !== undefined)
      this.#server.maxConnections = options.clientsPossible;
    if (this.#tls === null) this.#server.on("connection", (socket) => this.accept(socket));
  }

  get address(): Address {
    return this.#address;
  }

  get settings(): ServerSettings {
    return this.services.settings;
  }

  async copySettings(): Promise<void> {
    await this.#workerCalls?.copySettings();
  }

  async open({ host, port, listen: shared, sentinel }: RespServerOptions): Promise<void> {
    const flag = sentinel === undefined ? "--resp-port" : "--sentinel-port";
    this.#address = await (shared ?? listen)(this.#server, { host, port }, flag);
    if (shared === undefined)
      this.#accepting = new Accepting(this.#server, (message) => this.logger.warn({}, message));
    if (sentinel === undefined) this.#sampler = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref();
  }

  /** Samples the rates and the peak memory for INFO. It also ends the monitors of other members that have gone. */
  #sample(): void {
    this.#remoteMonitors.sweep();
    const { samples, admin, clock } = this.services;
    samples.sample(admin.metrics().gauges.cache_accounted_bytes ?? 0, clock.nowMs());
  }

  close(options: RespCloseOptions = {}): Promise<void> {
    this.#closing ??= this.#close(options.graceful ?? true, options.timeoutMs ?? CLOSE_TIMEOUT_MS);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  renewCertificate(certificate: TlsCertificate): void {
    assert(this.#tls !== null, "only an encrypted door has a certificate");
    this.#tls.renew(certificate);
  }

  failed(address: string, reason: string): void {
    this.stats.protocolErrors++;
    this.services.requests.notLetIn(
      () => `TLS handshake with the Redis client at ${address} failed: ${reason}`,
    );
  }

  flushSoon(connection: RespConnection): void {
    if (connection.flushPending) return;
    connection.flushPending = true;
    this.#toFlush.push(connection);
    this.#scheduleFlush();
  }

  limitWithholding(connection: RespConnection): void {
    if (this.#withholding.size === 0)
      this.services.clock.setTimer(WITHHELD_MS_MAX, () => {
        for (const each of this.#withholding) each.releaseOutput();
        this.#withholding.clear();
      });
    this.#withholding.add(connection);
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    this.services.clock.defer(() => this.#flushAll());
  }

  closed(connection: RespConnection): void {
    connection.client.leave();
    this.#connections.delete(connection);
    this.services.pause.waiting.delete(connection);
    this.#clients.delete(connection.client.id);
    this.stats.connectionsOpen--;
    if (this.#connections.size === 0) this.#onEmpty();
  }

  accept(socket: Socket): void {
    if (this.#held !== null && this.#held.size < this.services.settings.maxClients) {
      this.#held.add(
        socket.on("error", (error) => this.logger.debug({ error }, "error on a RESP connection")),
      );
      return;
    }
    if (this.#held !== null || this.#connections.size >= this.services.settings.maxClients) {
      this.stats.connectionsRejected++;
      socket.on("error", (error) => this.logger.debug({ error }, "error on a refused RESP connection"));
      // What it has sent is read and dropped: left unread, it would make the system reset the connection before the error arrives.
      socket.resume();
      socket.end("-ERR max number of clients reached\r\n");
      socket.destroySoon();
      return;
    }
    this.connect((onChunk) => keepReadingAfterFailedWrite(this.#input.read(socket, onChunk)));
  }

  connect(open: SocketOpener): void {
    this.stats.connectionsAccepted++;
    this.stats.connectionsOpen++;
    const connection = new RespConnection(this.#nextClientId++, open, this);
    this.#connections.add(connection);
    this.#clients.set(connection.client.id, connection.client);
  }

  #releaseHeld(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const socket of held) if (!socket.destroyed) this.accept(socket);
  }

  /** Those for whom this turn has no time left are the first in the next one. */
  #flushAll(): void {
    this.#flushScheduled = false;
    const connections = this.#toFlush;
    this.#toFlush = [];
    this.allowance.renew(connections.length);
    this.services.turns.beginsDeferred();
    let flushed = 0;
    while (flushed < connections.length && !this.allowance.isSpent) {
      const connection = connections[flushed++] as RespConnection;
      this.allowance.spend(WRITE_STEPS);
      connection.flushPending = false;
      connection.flush();
    }
    if (flushed < connections.length) {
      this.#toFlush = [...connections.slice(flushed), ...this.#toFlush];
      this.#scheduleFlush();
    }
    this.services.turns.endsDeferred();
  }

  async #close(graceful: boolean, timeoutMs: number): Promise<void> {
    clearInterval(this.#sampler);
    this.services.pause.close();
    this.#accepting?.end();
    this.#releaseHeld();
    const stopped = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    const emptied = new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
    });
    if (this.#connections.size === 0) this.#onEmpty();
    for (const connection of this.#connections) {
      if (graceful) connection.finish();
      else connection.destroy();
    }
    const deadline = setTimeout(() => this.#destroyAll(), timeoutMs);
    await emptied;
    clearTimeout(deadline);
    this.#stopEnforcing();
    this.#tls?.cut();
    await stopped;
  }

  #destroyAll(): void {
    this.logger.warn({ clients: this.#connections.size }, "closed RESP connections whose requests timed out");
    for (const connection of this.#connections) connection.destroy();
  }
}
