/**
 * The HTTP door: health, status, metrics, events, values and orders. The routes are in the files beside this one;
 * here they are put together, opened and closed.
 */

import type { Server } from "node:http";
import { Users } from "../../execution/access/users.ts";
import type { Address } from "../../foundation/base/address.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import { NO_TURN_NOTES, type TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import { Accepting } from "../../network/net/accepting.ts";
import { SystemClock } from "../../network/net/system-clock.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import type { OtherWorkers } from "../admin/other-workers.ts";
import type { LoginCounters } from "../redis/client-logins.ts";
import { listen, type SharedListen } from "../redis/listen.ts";
import type { Logger } from "../redis/logger.ts";
import type { RespStats } from "../redis/resp-stats.ts";
import { strangerText } from "../redis/sign-in.ts";
import { DiskUse } from "./disk-use.ts";
import { EventStreams } from "./event-streams.ts";
import { FleetHistory } from "./fleet-history.ts";
import { History } from "./history.ts";
import { HttpAccess } from "./http-access.ts";
import { HttpConnections } from "./http-connections.ts";
import { createListener, type RenewedCertificate } from "./http-listener.ts";
import { clientOf } from "./http-request.ts";
import { type Route, RouteTable } from "./http-route.ts";
import type { HttpServices } from "./http-services.ts";
import { MetricsPage } from "./metrics-page.ts";
import { type HttpNames, PageGuard } from "./page-guard.ts";
import { RequestIds } from "./request-ids.ts";
import { activityRoutes } from "./routes/activity-routes.ts";
import { adminRoutes, debugRoutes, eventRoutes, rebalanceRoutes } from "./routes/admin-routes.ts";
import { backupRoutes } from "./routes/backup-routes.ts";
import { changeRoutes } from "./routes/change-routes.ts";
import { dashboardRoutes } from "./routes/dashboard-routes.ts";
import { eventualRoutes } from "./routes/eventual-routes.ts";
import { healthRoutes } from "./routes/health-routes.ts";
import { keyBrowserRoutes } from "./routes/key-browser.ts";
import { keyEditorRoutes } from "./routes/key-editor.ts";
import { keyRoutes } from "./routes/key-routes.ts";
import { keyViewerRoutes } from "./routes/key-viewer.ts";
import { memoryRoutes } from "./routes/memory-routes.ts";
import { replicaRoutes } from "./routes/replica-routes.ts";
import { settingsRoutes } from "./routes/settings-routes.ts";

export interface HttpServerOptions {
  readonly host: string;
  /** 0 binds any free port. */
  readonly port: number;
  /** Both are set in a worker of `crema-node --workers`. */
  readonly listen?: SharedListen;
  readonly workers?: OtherWorkers;
  /** If set, the port accepts only HTTPS. */
  readonly certificate?: RenewedCertificate | null;
  /** What the logins of `CremaClient` programs count. Default: there are none. */
  readonly logins?: LoginCounters | null;
  readonly shardApi: RequestApi;
  readonly admin: AdminApi;
  /** The eventual keyspaces. Default: there are none. */
  readonly keyspaces?: KeyspaceApi;
  /** Default: everybody may do everything. */
  readonly users?: Users;
  /** Requests that need a right wait until it resolves. Default: they do not wait. */
  readonly usersKnown?: Promise<void>;
  /** Default: `host`. */
  readonly names?: HttpNames;
  /** What the Redis door counts; null when it is closed. */
  readonly respStats: RespStats | null;
  /** Whose disk the dashboard shows. Default: none. */
  readonly dataDir?: () => string | null;
  readonly logger: Logger;
  /** One deadline for everything a request on keys sets in motion. Default 5,000 ms. */
  readonly requestTimeoutMs?: number;
  /** Connections at once; further ones are closed. Default: any number. */
  readonly connectionsMax?: number;
  /** Between two lines of an idle event stream. Default 15,000 ms. */
  readonly heartbeatMs?: number;
  /** What `GET /debug` answers: no keys, values or secrets. Default: nothing. */
  readonly processFacts?: () => object;
  /** Hears what the event loop is spent on. Default: nobody. */
  readonly turns?: TurnNotes;
  /** Counts requests, and logs slow and failed ones. Default: one that logs nothing. */
  readonly meter?: RequestMeter;
  /** The budget for large requests and replies, which all servers of a process share. Default: one for this server. */
  readonly transit?: TransitBudget;
}

export interface HttpServer {
  /** Where it listens, with the real port. */
  readonly address: Address;
  /** What this door tells those of other members of the last hour. @see FleetHistory.tell */
  figures(question: unknown): unknown;
  /** Stops listening, ends event streams, lets running requests finish for at most 5 s. Idempotent: later calls wait for the first. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const REQUEST_TIMEOUT_MS = 5_000;
const HEARTBEAT_MS = 15_000;
const CLOSE_TIMEOUT_MS = 5_000;
/** A percent-encoded byte takes three. */
const ENCODED_KEY_MAX = KEY_BYTES_MAX * 3;
/** Of a request: its line with the longest key, and its headers. */
const HEAD_BYTES_MAX = ENCODED_KEY_MAX + 16 * 1024;

/** Opens the door. Rejects with `CREMA_ADDRESS_IN_USE` when the port is taken. */
export async function openHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const meter = options.meter ?? new RequestMeter({ nowMs: () => performance.now(), wallMs: Date.now });
  const services: HttpServices = {
    shardApi: options.shardApi,
    admin: options.admin,
    keyspaces: options.keyspaces ?? null,
    metrics: new MetricsPage(options.admin, meter, options.respStats, options.logins, options.workers),
    events: new EventStreams(options.admin, options.logger, options.heartbeatMs ?? HEARTBEAT_MS),
    changeFeeds: new Set(),
    history: new FleetHistory(
      options.admin,
      new History(options.admin, () => options.respStats, meter, new DiskUse(options.dataDir)),
    ),
    logger: options.logger,
    requestTimeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
    processFacts: machineFacts(options),
  };
  const server = createListener({
    certificate: options.certificate ?? null,
    routes: new RouteTable(allRoutes(services)),
    logger: options.logger,
    turns: options.turns ?? NO_TURN_NOTES,
    meter,
    requestTimeoutMs: services.requestTimeoutMs,
    transit: options.transit ?? new TransitBudget(new SystemClock()),
    ids: new RequestIds(() => options.admin.nodeId),
    access: new HttpAccess(
      options.users ?? new Users([]),
      new PageGuard(options.names ?? { own: [options.host], added: [] }),
      (user, { socket }) => {
        services.metrics.httpStranger();
        meter.notes.notLetIn(() => strangerText(user, `HTTP request from ${clientOf(socket)}`));
      },
    ),
    usersKnown: options.usersKnown ?? Promise.resolve(),
    headBytesMax: HEAD_BYTES_MAX,
    onAnswered: (route, method, status, seconds) =>
      services.metrics.httpAnswered(route, method, status, seconds),
  });
  const connections = new HttpConnections(server);
  if (options.connectionsMax !== undefined) server.maxConnections = options.connectionsMax;
  const address = await (options.listen ?? listen)(server, options, "--http-port");
  const accepting =
    options.listen === undefined
      ? new Accepting(server, (message) => options.logger.warn({}, message))
      : null;
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => {
    accepting?.end();
    closing ??= closeServer(server, connections, services);
    return closing;
  };
  const figures = (question: unknown): unknown => services.history.tell(question);
  return { address, figures, close, [Symbol.asyncDispose]: close };
}

/** A worker adds the facts of the machine's other workers to its own. */
function machineFacts({
  processFacts = () => ({}),
  workers,
  admin,
}: HttpServerOptions): HttpServices["processFacts"] {
  if (workers === undefined) return processFacts;
  const own = (): object => ({ nodeId: admin.nodeId, worker: workers.number, ...processFacts() });
  workers.handle("debug", own);
  return async () => ({
    ...own(),
    otherWorkers: (await workers.ask("debug", null)).map(([, facts]) => facts),
  });
}

async function closeServer(
  server: Server,
  connections: HttpConnections,
  { events, changeFeeds, history, logger }: HttpServices,
): Promise<void> {
  const closed = new Promise<void>((resolve) => server.close(() => resolve()));
  events.close();
  for (const response of changeFeeds) response.destroy();
  history.close();
  connections.closeWhenIdle();
  const deadline = setTimeout(() => {
    logger.warn({}, "closed HTTP connections whose requests timed out");
    connections.destroyAll();
  }, CLOSE_TIMEOUT_MS);
  await closed;
  clearTimeout(deadline);
}

export function allRoutes(services: HttpServices): readonly Route[] {
  return [
    ...healthRoutes(services),
    ...eventRoutes(services),
    ...changeRoutes(services),
    ...keyRoutes(services),
    ...eventualRoutes(services),
    ...adminRoutes(services),
    ...rebalanceRoutes(services),
    ...settingsRoutes(services),
    ...backupRoutes(services),
    ...debugRoutes(services),
    ...replicaRoutes(services),
    // The dashboard shows members and shards, which a read replica does not have.
    ...(services.admin.replica === undefined ? dashboardRoutes(services) : []),
    ...keyBrowserRoutes(services),
    ...keyViewerRoutes(services),
    ...keyEditorRoutes(services),
    ...memoryRoutes(services),
    ...activityRoutes(services),
  ];
}
