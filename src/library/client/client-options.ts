/**
 * What a client is told. Options that nodes have, too, mean the same and are checked in the same way.
 */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import type { Address } from "../../foundation/base/address.ts";
import {
  fixedSeeds,
  type NodeOptions,
  type Optional,
  resolveNodeOptions,
} from "../../foundation/config/options.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { PASSWORD_BYTES_MAX, USER_BYTES_MAX } from "../../network/transport/format/login-codec.ts";
import { readOptions } from "../../requests/contracts/call-options.ts";
import { CLIENT_NAME_LENGTH_MAX, isClientName } from "../../requests/traffic/client-report.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";

/** The options that clients share with nodes. */
const SHARED = [
  "secret",
  "secretFile",
  "tlsCert",
  "tlsKey",
  "tlsCa",
  "requestTimeoutMs",
  "defaultTtlMs",
] as const;

type SharedOptions = Pick<NodeOptions, (typeof SHARED)[number]>;

/** Options of {@link CremaClient.connect} and {@link CremaClient.create}. The inherited ones work as for nodes. @see docs/reference/options.md */
export interface GivenClientOptions extends Optional<SharedOptions> {
  /**
   * Cluster addresses (`host:port`) of one or more nodes, or providers of them, as in a node's `seeds`. The other nodes
   * are discovered through them.
   */
  readonly nodes: readonly (string | Address | SeedProvider)[];
  /** Identifies this program in `crema clients`, `crema locks`, `SLOWLOG` and the nodes' logs. At most 64 characters. Default: none. */
  readonly name?: string | undefined;
  /** The user to log in as, instead of presenting the cluster secret. The nodes enforce its ACL rules. Default `default`. */
  readonly user?: string | undefined;
  /** The password of `user`. It is sent only over TLS, to a node whose certificate was verified. */
  readonly password?: string | undefined;
  /** Path of a PEM file with the CAs that signed the nodes' `serverCert`, reloaded when it changes. Default: the CAs of Node.js. */
  readonly serverCa?: string | undefined;
  /** The name that the certificate of every node must have. Default: the node's address, or a DNS name in `nodes`. */
  readonly serverName?: string | undefined;
  /**
   * The `zone` of the nodes next to this client. Local reads, watches, messages and eventual keyspaces then use nodes in it. Default: the zone
   * whose nodes respond fastest. The empty string prefers no zone.
   */
  readonly zone?: string | undefined;
  /** How long `connect` tries to reach a node, in milliseconds. Default 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** Aborts `connect`. After `create`, it closes a client that has not connected yet. */
  readonly signal?: AbortSignalLike | undefined;
}

export interface LoginOptions {
  /** Binary strings. */
  readonly user: string;
  readonly password: string;
  readonly serverCa: string | null;
  readonly serverName: string | null;
}

export interface ClientOptions extends SharedOptions {
  /** null: the client presents the cluster secret, if there is one. */
  readonly login: LoginOptions | null;
  readonly nodes: readonly Address[];
  readonly connectTimeoutMs: number;
  readonly name: string | undefined;
  /** undefined: the client finds its zone. */
  readonly zone: string | undefined;
}

/** These options may be numeric strings, as durations may in all calls. */
const DURATIONS = Object.freeze({ requestTimeoutMs: true, defaultTtlMs: true, connectTimeoutMs: true });
const CONNECT_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS_MAX = 24 * 3_600_000;

/** Fills in defaults and validates. Throws `TypeError` or `RangeError` naming the option. */
export function resolveClientOptions(given: GivenClientOptions): ClientOptions {
  const {
    nodes,
    connectTimeoutMs = CONNECT_TIMEOUT_MS,
    signal: _signal,
    zone,
    name,
    ...rest
  } = readOptions(given, DURATIONS);
  const { user: _user, password: _password, serverCa: _ca, serverName: _name, ...shared } = rest;
  if (!Array.isArray(nodes) || nodes.length === 0)
    throw new TypeError("option nodes must be a list of cluster addresses, such as ['10.0.0.5:7946']");
  for (const name of Object.keys(shared))
    if (!SHARED.some((known) => known === name)) throw new TypeError(`unknown client option '${name}'`);
  if (!(connectTimeoutMs >= 1 && connectTimeoutMs <= CONNECT_TIMEOUT_MS_MAX))
    throw new RangeError(`option connectTimeoutMs must be 1 .. ${CONNECT_TIMEOUT_MS_MAX}`);
  if (name !== undefined && !isClientName(name))
    throw new TypeError(
      `option name must be a string of 1 to ${CLIENT_NAME_LENGTH_MAX} characters, without control characters`,
    );
  const options = resolveNodeOptions({ ...shared, seeds: nodes, zone: zone ?? "" });
  return {
    ...options,
    zone,
    name,
    nodes: fixedSeeds(options),
    connectTimeoutMs,
    login: resolveLogin(given, options),
  };
}

function resolveLogin(given: GivenClientOptions, shared: SharedOptions): LoginOptions | null {
  const { user = "default", password, serverCa = null, serverName = null } = given;
  const named = (["user", "password", "serverCa", "serverName"] as const).filter(
    (name) => given[name] !== undefined,
  );
  if (named.length === 0) return null;
  for (const name of named)
    if (typeof given[name] !== "string" || given[name] === "")
      throw new TypeError(`option ${name} must be a non-empty string`);
  if (password === undefined) throw new TypeError(`option ${named[0]} needs a password`);
  if (shared.secret !== "" || shared.secretFile !== null)
    throw new TypeError("a client uses either a password or the cluster secret, not both");
  const login = { user: binaryFromText(user), password: binaryFromText(password), serverCa, serverName };
  if (login.user.length > USER_BYTES_MAX)
    throw new RangeError(`option user may have at most ${USER_BYTES_MAX} bytes`);
  if (login.password.length > PASSWORD_BYTES_MAX)
    throw new RangeError(`option password may have at most ${PASSWORD_BYTES_MAX} bytes`);
  return login;
}
