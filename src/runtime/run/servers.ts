/**
 * Where users come in: the Redis door and the HTTP door. They stay open over all lives of a node, and are loaded only when they are wanted.
 */

import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { type Address, parseAddress } from "../../foundation/base/address.ts";
import { CloseStack } from "../../foundation/base/close-stack.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { PubSubApi } from "../../requests/pubsub/pubsub-api.ts";
import type { AdminApi, RuntimeConfig } from "../../servers/admin/admin-api.ts";
import type { ServedClientsApi } from "../../servers/admin/member-clients-api.ts";
import type { SentinelApi } from "../../servers/admin/sentinel-api.ts";
import type { History } from "../../servers/http/history.ts";
import type { HttpServer } from "../../servers/http/http-server.ts";
import type { ClientLogins } from "../../servers/redis/client-logins.ts";
import { lineLogger } from "../../servers/redis/logger.ts";
import { DEFAULT_RESP_LIMITS } from "../../servers/redis/resp-options.ts";
import type { RespServer } from "../../servers/redis/resp-server.ts";
import type { SentinelServer } from "../../servers/redis/sentinel/sentinel-server.ts";
import type { ChangeApi } from "../../streams/changes/change-tap.ts";
import type { KeyspaceEvents } from "../../streams/changes/keyspace-events.ts";
import { CertificateFiles } from "./certificate-files.ts";
import type { ChangeExportDeps } from "./change-export.ts";
import type { ClusterSettings } from "./cluster-settings.ts";
import { fsyncPolicy } from "./fsync-policy.ts";
import { processFacts } from "./process-facts.ts";
import { VERSION } from "./version.ts";
import type { World } from "./world.ts";

export interface ServersDeps {
  readonly world: World;
  readonly options: NodeOptions;
  readonly shardApi: RequestApi;
  /** The requests of the Redis server. Default: `shardApi`. */
  readonly redisApi?: RequestApi;
  /** Returns the sync policy in force. Default: that of `options`. */
  readonly fsync?: () => string;
  readonly messages: PubSubApi;
  readonly changes: ChangeApi;
  readonly keyspaceEvents: KeyspaceEvents;
  readonly admin: AdminApi;
  readonly tuning: RuntimeConfig;
  readonly keyspaces: KeyspaceApi;
  /** Returns the data directory, which a node can get while its servers run. */
  readonly dataDir: () => string | null;
  readonly settings: Pick<ClusterSettings, "attach" | "known">;
  readonly lock: ChangeExportDeps["lock"];
  readonly isClusterStopping?: () => boolean;
  /** Absent on a read replica. */
  readonly sentinels?: SentinelApi;
}

/** The part of the descriptors for Redis clients that a Sentinel port gets. */
const SENTINEL_SHARE = 0.25;

export class Servers {
  /** null without `--changes-to`. */
  pusher: { readonly problem: string | null } | null = null;
  #resp: RespServer | null = null;
  #sentinel: SentinelServer | null = null;
  #http: HttpServer | null = null;
  /** Set on a member without an HTTP server, whose requests the dashboards of the other members show. */
  #history: History | null = null;
  /** Authenticates `CremaClient` programs on the cluster port; null: the node has no server certificate. */
  logins: ClientLogins | null = null;
  /** Where subscribers of the change stream connect; null: nowhere. */
  changesAddress: Address | null = null;
  /** All but the Redis server, which closes earlier: before the node does. */
  readonly #resources = new CloseStack();

  /** null: closed. */
  get respAddress(): Address | null {
    return this.#resp?.address ?? null;
  }

  get sentinelAddress(): Address | null {
    return this.#sentinel?.address ?? null;
  }

  get httpAddress(): Address | null {
    return this.#http?.address ?? null;
  }

  /** Redis connections that were refused at the client limit. */
  get clientsRefused(): number {
    return this.#resp?.stats.connectionsRejected ?? 0;
  }

  /** Opens those that have a port. */
  async open({
    world,
    options,
    shardApi,
    redisApi = shardApi,
    fsync = () => options.fsync,
    messages,
    changes,
    keyspaceEvents,
    admin,
    tuning,
    keyspaces,
    dataDir,
    settings,
    lock,
    isClusterStopping = () => false,
    sentinels,
  }: ServersDeps): Promise<void> {
    const { host, respPort, httpPort, requestTimeoutMs } = options;
    const { connections, turns, meter, log, serverCertificate } = world;
    const exportsChanges = options.changesPort !== null || options.changesTo !== "";
    if (httpPort === null && admin.replica === undefined) {
      const { History } = await import("../../servers/http/history.ts");
      this.#history = this.#resources.add(new History(admin, () => this.#resp?.stats ?? null, meter));
    }
    if (respPort === null && httpPort === null && serverCertificate === null && !exportsChanges) return;
    const { Access } = await import("./access.ts");
    const access = this.#resources.add(await Access.open(options, world));
    const requests = meter.notes;
    if (serverCertificate !== null) {
      const { ClientLogins } = await import("../../servers/redis/client-logins.ts");
      this.logins = new ClientLogins(access.users, requests);
    }
    const shared = {
      host,
      shardApi,
      admin,
      logger: lineLogger(log),
      requestTimeoutMs,
      turns: turns.watch,
      requests,
      meter,
      transit: world.transit,
      usersKnown: settings.known,
      ...(world.worker === undefined ? {} : { workers: world.worker, listen: world.worker.listen }),
    };
    if (respPort !== null) {
      const { sentinelPort, sentinelName } = options;
      const { openRespServer } = await import("../../servers/redis/resp-server.ts");
      const certificate = await CertificateFiles.open(
        { cert: options.respTlsCert, key: options.respTlsKey, ca: options.respTlsCa },
        log,
      );
      this.#resources.add(certificate);
      const forSentinel =
        sentinelPort === null
          ? 0
          : Math.ceil(Math.min(DEFAULT_RESP_LIMITS.clientsMax, connections.redis * SENTINEL_SHARE));
      const common = {
        ...shared,
        shardApi: redisApi,
        ...(certificate === null ? {} : { certificate: certificate.current }),
        messages,
        changes,
        keyspaceEvents,
        tuning,
        cremaVersion: VERSION,
        facts: {
          get durable() {
            return dataDir() !== null;
          },
          get fsync() {
            return fsyncPolicy(fsync()).type;
          },
          clusterEnabled: options.clusterEnabled,
        },
        users: access.users,
        userStore: access.store,
      };
      this.#resp = await openRespServer({
        ...common,
        ...clientLimits(connections.redis - forSentinel),
        port: respPort,
        isBehindSentinel: sentinelPort !== null,
        firstClientId: drawFirstClientId(),
      });
      certificate?.follow(this.#resp);
      if (sentinelPort !== null && sentinels !== undefined) {
        const { SentinelServer } = await import("../../servers/redis/sentinel/sentinel-server.ts");
        this.#sentinel = this.#resources.add(
          await SentinelServer.open(
            { ...common, ...clientLimits(forSentinel), port: sentinelPort },
            { name: sentinelName, directory: sentinels, redis: this.#resp.services },
          ),
        );
        certificate?.follow(this.#sentinel);
      }
    }
    settings.attach(access.users, this.#resp?.settings ?? null);
    await this.copySettings();
    if (httpPort !== null) {
      const { openHttpServer } = await import("../../servers/http/http-server.ts");
      this.#http = await openHttpServer({
        ...shared,
        keyspaces,
        port: httpPort,
        certificate: serverCertificate,
        logins: this.logins?.counters ?? null,
        users: access.users,
        names: { own: ownNames(options), added: options.httpNames },
        connectionsMax: connections.http,
        dataDir,
        respStats: this.#resp?.stats ?? null,
        processFacts: () => ({
          ...processFacts(options, world.recent),
          slowRequests: meter.slowLog.commands(),
        }),
      });
      this.#resources.add(this.#http);
    }
    if (exportsChanges) {
      const { openChangeExport } = await import("./change-export.ts");
      const resources = this.#resources;
      this.changesAddress = await openChangeExport({
        ...shared,
        options,
        users: access.users,
        lock,
        isClusterStopping,
        onPusher: (pusher) => {
          this.pusher = pusher;
        },
        log,
        resources,
      });
    }
  }

  /** @see WorkerCallHandlers.copySettings */
  async copySettings(): Promise<void> {
    await this.#resp?.copySettings();
  }

  /** What other members hear of the last hour; null: the servers are not open. */
  figures(question: unknown): unknown {
    return (
      this.#http?.figures(question) ??
      this.#history?.tell(typeof question === "number" ? question : 0) ??
      null
    );
  }

  /** null without a Redis port. */
  get clients(): ServedClientsApi | null {
    return this.#resp?.servedClients ?? null;
  }

  /** Takes no new requests; what was read is answered. Receivers of the change stream stay connected during `endStreams`. */
  async closeInOrder(endStreams?: () => Promise<void>): Promise<void> {
    await this.#resp?.close({ graceful: true });
    await endStreams?.();
    await this.close();
  }

  /** Redis clients lose their connections at once. */
  async cutRedis(): Promise<void> {
    await Promise.all([this.#resp?.close({ graceful: false }), this.#sentinel?.close(false)]);
  }

  /** Closes the HTTP server, and what both servers use. Idempotent. */
  close(): Promise<void> {
    return this.#resources.close();
  }
}

/**
 * Each process counts its clients from a random number of 51 bits, so an id names one connection among all members and their restarts. Ids stay
 * below 2^53.
 */
function drawFirstClientId(): number {
  return 2 ** 40 + Number(randomBytes(8).readBigUInt64BE() >> 13n);
}

function clientLimits(clientsPossible: number) {
  return {
    limits: { clientsMax: Math.min(DEFAULT_RESP_LIMITS.clientsMax, clientsPossible) },
    clientsPossible,
  };
}

/** What this node knows itself to be called. */
function ownNames({ host, advertise }: NodeOptions): readonly string[] {
  const advertised = advertise === null ? null : parseAddress(advertise, 1);
  return [host, hostname(), ...(advertised === null ? [] : [advertised.host])];
}
