/**
 * How connections between nodes are encrypted: by the secret alone, or by certificates.
 */
import { constants } from "node:crypto";
import type { Socket, TcpNetConnectOpts } from "node:net";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import type { ClusterSecret } from "./cluster-secret.ts";

/** Without tickets no session can be resumed, so every link proves itself with the keys and certificates of the moment. */
export const LINK_TLS = {
  minVersion: "TLSv1.3",
  maxVersion: "TLSv1.3",
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const;

/** What is told of an incoming connection, once. */
export interface Accepted {
  /** Both ends have proved themselves; nothing was read from `socket`. `keyId`: of the key in use. */
  readonly ready: (socket: Socket, keyId: string) => void;
  /** The other end could not: `why` for people, to follow "refused". */
  readonly failed: (why: string) => void;
}

/** An outgoing connection, which is encrypted from its event `secureConnect` on. */
export interface SecureDial {
  readonly socket: Socket;
  readonly keyId: string;
  /** Whether the finished handshake proved a key or certificate that is still accepted. Nothing is sent or read before. */
  readonly isProven: () => boolean;
  /** What is wrong when the other end does not agree. */
  readonly mistrust: string;
  /** The error of a failed handshake that a retry cannot mend; null: report `mistrust`. */
  readonly finalError?: (cause: Error | null) => Error | null;
}

export interface SecureLinks {
  readonly secret: ClusterSecret;
  /** null: not encrypted. */
  dial(to: TcpNetConnectOpts): SecureDial | null;
  /** Goes on with a connection whose other end has begun with TLS. */
  accept(plain: Socket, accepted: Accepted): void;
  /** Whether a connection under the key `keyId` (null: in the clear) may go on. */
  allows(keyId: string | null): boolean;
  /** Calls `listener` when {@link allows} may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

/** Dials with TLS, which by itself has no ears for some options of the connection. */
export function dialSecurely(to: TcpNetConnectOpts, tls: ConnectionOptions): TLSSocket {
  // Nodes go by their ids, which they tell each other; names and addresses change.
  // `rejectUnauthorized` is explicit because NODE_TLS_REJECT_UNAUTHORIZED=0 changes its default.
  const socket = connect({ ...to, ...tls, rejectUnauthorized: true, checkServerIdentity: () => undefined });
  socket.setNoDelay(to.noDelay);
  socket.setKeepAlive(to.keepAlive, to.keepAliveInitialDelay);
  return socket;
}
