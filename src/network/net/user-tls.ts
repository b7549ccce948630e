/**
 * TLS on the cluster port for clients that log in as users. The node shows its server certificate, and the client shows none. Such a client
 * announces itself by ALPN, which only selects this handshake: the connection has no rights until its hello carries a valid password.
 */
import type { Socket, TcpNetConnectOpts } from "node:net";
import { connect, createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import { formatAddress } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { LINK_TLS, type SecureDial } from "./secret/secure-links.ts";
import { type ServerTrust, tlsOptionsFor } from "./server-trust.ts";

const PROTOCOL = "crema-user/1";
/** The protocol name as the ALPN list of a ClientHello encodes it. */
const PROTOCOL_ENTRY = Buffer.from(String.fromCharCode(PROTOCOL.length) + PROTOCOL, "latin1");

/** A certificate and its private key, in PEM format. */
export interface ServerCertificate {
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** Accepts the TLS connections of clients that log in as users. */
export class UserTlsAcceptor {
  readonly #certificate: () => ServerCertificate;
  #last: { readonly certificate: ServerCertificate; readonly context: SecureContext } | null = null;

  /** `certificate` returns a new object after each renewal. */
  constructor(certificate: () => ServerCertificate) {
    this.#certificate = certificate;
  }

  /** Whether the first TLS record of a connection asks for this protocol. Node.js cannot choose between handshakes by ALPN. */
  isWanted(clientHello: Buffer): boolean {
    return clientHello.includes(PROTOCOL_ENTRY);
  }

  /** Calls `ready` after the handshake, before anything is read. A failed handshake closes `plain`. */
  accept(plain: Socket, ready: (socket: Socket) => void): void {
    const options = { isServer: true, secureContext: this.#context(), ALPNProtocols: [PROTOCOL] };
    const socket = new TLSSocket(plain, options);
    socket.on("error", () => socket.destroy());
    socket.once("secure", () => ready(socket));
  }

  #context(): SecureContext {
    const certificate = this.#certificate();
    if (this.#last?.certificate !== certificate) {
      const { cert, key } = certificate;
      this.#last = { certificate, context: createSecureContext({ ...LINK_TLS, cert, key }) };
    }
    return this.#last.context;
  }
}

/** Opens a TLS connection to a node, for a client that logs in as a user. */
export function dialAsUser(to: TcpNetConnectOpts, trust: ServerTrust): SecureDial {
  const { host = "", port } = to;
  const socket = connect({ ...to, ...LINK_TLS, ...tlsOptionsFor(trust, host), ALPNProtocols: [PROTOCOL] });
  socket.setNoDelay(to.noDelay);
  socket.setKeepAlive(to.keepAlive, to.keepAliveInitialDelay);
  const address = formatAddress({ host, port });
  const advice = "logins need --server-cert on all nodes";
  return {
    socket,
    keyId: PROTOCOL,
    isProven: () => socket.authorized && socket.alpnProtocol === PROTOCOL,
    mistrust: `it ended the TLS handshake; ${advice}`,
    finalError(cause) {
      if (socket.authorizationError) {
        const message = `the certificate of ${address} is not trusted: ${cause?.message}; check the options serverCa and serverName`;
        return new CremaError("CREMA_CERTIFICATE_INVALID", message, { cause });
      }
      // A connection that was merely closed may have met a busy node.
      const isRefused = socket.authorized || (cause !== null && "library" in cause);
      if (!isRefused) return null;
      return new CremaError("CREMA_PROTOCOL", `${address} does not accept user logins: ${advice}`, { cause });
    },
  };
}
