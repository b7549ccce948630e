/** The address and credentials of a server that speaks the Redis protocol, and how a socket to it is opened. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { type ServerTrust, tlsOptionsFor } from "../../../network/net/server-trust.ts";
import { ImportFailed, Refused, Unavailable } from "../failures.ts";
import { type Reply, ReplyError } from "./reply-parser.ts";

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** The user name. It and the password are binary strings. */
  readonly user: string | null;
  readonly password: string | null;
  /** How the server's certificate is verified, or null for no TLS. */
  readonly trust: ServerTrust | null;
  /** PEM of a client certificate and its private key. */
  readonly identity: Buffer | null;
  /** Appended to an error about credentials. */
  readonly credentialsHint: string;
}

const CONNECT_TIMEOUT_MS = 5_000;
const TEMPORARY_ERROR =
  /^(CLUSTERDOWN|BUSY|TIMEOUT|TRYAGAIN|LOADING|MASTERDOWN|NOMASTERLINK) |\bambiguous\b/i;

export function addressOf({ host, port }: Endpoint): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** The socket delivers binary strings, and is destroyed when `signal` aborts. Throws {@link Unavailable}. */
export async function openSocket(endpoint: Endpoint, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted();
  const { host, port, trust, identity } = endpoint;
  const certificate = identity === null ? {} : { cert: identity, key: identity };
  const socket =
    trust === null
      ? connect({ host, port })
      : connectTls({ host, port, ...tlsOptionsFor(trust, host), ...certificate });
  const abort = (): void => void socket.destroy(new Error("interrupted"));
  signal.addEventListener("abort", abort);
  socket.once("close", () => signal.removeEventListener("abort", abort));
  const timer = setTimeout(() => socket.destroy(new Error("timed out")), CONNECT_TIMEOUT_MS);
  try {
    await once(socket, trust === null ? "connect" : "secureConnect");
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    throw new Unavailable(`cannot connect to ${addressOf(endpoint)}: ${message.trim() || code}`, {
      cause: error,
    });
  } finally {
    clearTimeout(timer);
  }
  return socket.setNoDelay(true).setEncoding("latin1");
}

/** Returns the AUTH command for an endpoint, or no command if it has no credentials. */
export function loginCommands({ user, password }: Endpoint): readonly (readonly string[])[] {
  if (user !== null) return [["AUTH", user, password ?? ""]];
  return password === null ? [] : [["AUTH", password]];
}

/** Returns `reply` unless it is an error. Throws {@link Unavailable} or {@link ImportFailed}. */
export function checkedReply(reply: Reply | undefined, command: string, endpoint: Endpoint): Reply {
  if (!(reply instanceof ReplyError)) return reply ?? null;
  const text = `${addressOf(endpoint)} refused ${command}: ${reply.message}`;
  if (isTemporary(reply)) throw new Unavailable(text);
  const isLogin = command === "AUTH" || reply.message.startsWith("NOAUTH");
  throw isLogin ? new ImportFailed(`${text}\n${endpoint.credentialsHint}`) : new Refused(text, reply.message);
}

function isTemporary({ message }: ReplyError): boolean {
  return TEMPORARY_ERROR.test(message);
}
