/** Where `crema import` reads and writes: the URLs, credentials and certificates of Redis and of Crema's Redis ports. */

import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { type Address, parseAddress } from "../../src/foundation/base/address.ts";
import { CLUSTER_VERSION_MIN } from "../../src/foundation/base/cluster-version.ts";
import { passwordsIn } from "../../src/foundation/encoding/credential-lines.ts";
import type { MemberStatus } from "../../src/index.ts";
import { binaryFromText } from "../../src/storage/shard-codec/binary-text.ts";
import type { Endpoint } from "../../src/streams/import/resp/endpoint.ts";
import { CommandFailed } from "../command-failed.ts";
import type { ClusterHttp } from "../operator/cluster-http.ts";
import { HOW_TO_GIVE } from "../operator/credentials.ts";
import { readAuthorities } from "../operator/https-settings.ts";
import { UsageError } from "../usage-error.ts";

type Settings = Readonly<Record<string, string | undefined>>;

const REDIS_PORT = 6379;
const CREMA_PORT = 6380;
const SOURCE_HINT =
  "Set the password of the source in CREMA_SOURCE_PASSWORD or CREMA_SOURCE_PASSWORD_FILE, and its user in the URL: redis://user@host.";

/** Parses the source. Throws `UsageError`, which never quotes the URL, since that may hold a password. */
export function sourceEndpoint(text: string, flags: Settings, environment: Settings): Endpoint {
  const { isTls, ...url } = parseUrl(text, REDIS_PORT, "the source");
  const { "source-ca": caPath, "source-name": serverName = null } = flags;
  const identity = identityOf(flags, "source");
  if (!isTls && (caPath !== undefined || serverName !== null || identity !== null))
    throw new UsageError("--source-ca, --source-name and --source-cert need a rediss:// URL");
  return {
    ...url,
    password: url.password ?? sourcePassword(environment),
    trust: isTls
      ? { ca: caPath === undefined ? null : readAuthorities(caPath), serverName, seedHosts: [url.host] }
      : null,
    identity,
    credentialsHint: SOURCE_HINT,
  };
}

/** The Redis ports of `--to`, or else of all members. These use TLS if the HTTP port does. */
export async function targetEndpoints(cluster: ClusterHttp, flags: Settings): Promise<readonly Endpoint[]> {
  const { trust } = cluster;
  const common = {
    ...cluster.credentials.login,
    identity: identityOf(flags, "to"),
    credentialsHint: HOW_TO_GIVE,
  };
  if (flags.to !== undefined)
    return flags.to.split(",").map((text) => {
      const { host, port, isTls, user, password } = parseUrl(text.trim(), CREMA_PORT, "--to");
      if (user !== null || password !== null)
        throw new UsageError(`--to takes no user or password. ${HOW_TO_GIVE}`);
      if (!isTls && common.identity !== null) throw new UsageError("--to-cert needs rediss:// URLs");
      return {
        ...common,
        host,
        port,
        trust: isTls ? { ca: null, serverName: null, ...trust, seedHosts: [] } : null,
      };
    });
  const { members, clusterId, clusterVersion } = await cluster.status();
  if (clusterId === null) throw new CommandFailed(`${cluster.address} does not belong to a cluster yet`);
  if (clusterVersion < CLUSTER_VERSION_MIN)
    throw new CommandFailed(
      `an import needs cluster version ${CLUSTER_VERSION_MIN}; run crema upgrade first`,
    );
  const endpoints = members
    .filter(({ respPort }) => respPort !== 0)
    .sort((left, right) => Number(right.self) - Number(left.self))
    .map((member) => ({ ...common, ...respAddressOf(member, cluster.address), trust }));
  if (endpoints.length === 0)
    throw new CommandFailed(
      "no member has a Redis port, which an import writes to; start one with --resp-port",
    );
  return endpoints;
}

function parseUrl(text: string, defaultPort: number, what: string) {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || !/^rediss?:$/.test(url.protocol) || url.hostname === "")
    throw new UsageError(
      `${what} must be a URL such as redis://host:${defaultPort} or rediss://host:${defaultPort}`,
    );
  if (url.pathname.length > 1 || url.search !== "" || url.hash !== "")
    throw new UsageError(`the URL of ${what} takes no database or options: choose databases with --db`);
  const decoded = (part: string): string | null =>
    part === ""
      ? null
      : part.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return {
    host: url.hostname.replace(/^\[|\]$/g, ""),
    port: url.port === "" ? defaultPort : Number(url.port),
    isTls: url.protocol === "rediss:",
    user: decoded(url.username),
    password: decoded(url.password),
  };
}

function sourcePassword({ CREMA_SOURCE_PASSWORD, CREMA_SOURCE_PASSWORD_FILE }: Settings): string | null {
  if (CREMA_SOURCE_PASSWORD) return binaryFromText(CREMA_SOURCE_PASSWORD);
  if (!CREMA_SOURCE_PASSWORD_FILE) return null;
  return explaining(
    "CREMA_SOURCE_PASSWORD_FILE",
    () => passwordsIn(readFileSync(CREMA_SOURCE_PASSWORD_FILE))[0],
  );
}

function identityOf(flags: Settings, side: "source" | "to"): Buffer | null {
  const [cert, key] = [flags[`${side}-cert`], flags[`${side}-key`]];
  if (cert === undefined && key === undefined) return null;
  if (cert === undefined || key === undefined)
    throw new UsageError(`--${side}-cert and --${side}-key go together`);
  return explaining(`--${side}-cert or --${side}-key`, () => {
    const pem = Buffer.concat([readFileSync(cert), Buffer.from("\n"), readFileSync(key)]);
    createSecureContext({ cert: pem, key: pem });
    return pem;
  });
}

function explaining<Result>(what: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`${what} cannot be read: ${error instanceof Error ? error.message : error}`);
  }
}

/** Returns a member's Redis address. For `self`, it prefers the host of the HTTP address `asked`, which is known to be reachable. */
function respAddressOf(member: MemberStatus, asked: string): Address {
  const { self, address, respPort, boundRespPort, httpPort } = member;
  const via = self ? parseAddress(asked) : null;
  if (via !== null && boundRespPort === undefined) return { host: via.host, port: respPort };
  // The request did not pass the port mapping.
  if (via !== null && boundRespPort && via.port !== httpPort) return { host: via.host, port: boundRespPort };
  return { host: parseAddress(address)?.host ?? address, port: respPort };
}
