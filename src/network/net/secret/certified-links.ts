/**
 * Links between nodes that have certificates of one authority, for those who run one. Gossip goes by the secret all the same.
 */

import { createHash } from "node:crypto";
import type { Socket, TcpNetConnectOpts } from "node:net";
import { createServer, type TLSSocket } from "node:tls";
import type { ClusterSecret } from "./cluster-secret.ts";
import { type Accepted, dialSecurely, LINK_TLS, type SecureDial, type SecureLinks } from "./secure-links.ts";

/** In PEM. */
export interface LinkCertificate {
  readonly cert: Buffer;
  readonly key: Buffer;
  /** Authorities of all nodes, and of nobody else. */
  readonly ca: Buffer;
}

/** The certificate files of this node, which are renewed while it runs. */
export interface LinkCertificates {
  current(): LinkCertificate;
  /** Calls `listener` after each renewal, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

/** A link's key id names the authorities that verified it: when they change, it is closed and has to prove itself again. */
export class CertifiedLinks implements SecureLinks {
  readonly secret: ClusterSecret;
  readonly #certificates: LinkCertificates;

  constructor(secret: ClusterSecret, certificates: LinkCertificates) {
    this.secret = secret;
    this.#certificates = certificates;
  }

  dial(to: TcpNetConnectOpts): SecureDial | null {
    if (this.secret.ring.current === null) return null;
    const certificate = this.#certificates.current();
    const keyId = authoritiesId(certificate);
    const socket = dialSecurely(to, { ...LINK_TLS, ...certificate });
    return {
      socket,
      keyId,
      isProven: () => showedCertificate(socket) && this.allows(keyId),
      mistrust: "its certificate is not trusted here, or it does not trust this node's certificate",
    };
  }

  accept(plain: Socket, { ready, failed }: Accepted): void {
    const certificate = this.#certificates.current();
    const keyId = authoritiesId(certificate);
    // A server for one connection: only servers of Node.js check certificates, and they do not say which connection was whose.
    const server = createServer({ ...LINK_TLS, ...certificate, requestCert: true, rejectUnauthorized: true });
    let isReady = false;
    server.once("secureConnection", (socket) => {
      isReady = showedCertificate(socket) && this.allows(keyId);
      if (isReady) ready(socket, keyId);
      else socket.destroy();
    });
    plain.once("close", () => {
      if (!isReady) failed("it has no trusted certificate");
    });
    server.emit("connection", plain);
  }

  allows(keyId: string | null): boolean {
    return keyId === null
      ? this.secret.ring.opensPlain
      : keyId === authoritiesId(this.#certificates.current());
  }

  onChange(listener: () => void): () => void {
    const removers = [this.secret.onChange(listener), this.#certificates.onChange(listener)];
    return () => {
      for (const remove of removers) remove();
    };
  }
}

/** Node.js also calls a resumed session `authorized`, although no certificate was verified in it. */
function showedCertificate(socket: TLSSocket): boolean {
  return socket.authorized && !socket.isSessionReused() && socket.getPeerCertificate()?.raw !== undefined;
}

function authoritiesId({ ca }: LinkCertificate): string {
  return createHash("sha256").update(ca).digest("hex");
}
