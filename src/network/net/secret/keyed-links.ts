/**
 * Links under the secret of the cluster: TLS 1.3 with a pre-shared key, so neither end needs a certificate and both prove themselves. Each
 * connection has keys of its own: learning the secret later does not decrypt a recording.
 *
 * A finished handshake alone proves nothing: TLS lets a server ignore the offered key and show a certificate, and lets a client resume with a
 * ticket. Both ends therefore check that this handshake used the key.
 */
import type { Socket, TcpNetConnectOpts } from "node:net";
import { createSecureContext, TLSSocket, type TLSSocketOptions, type TlsOptions } from "node:tls";
import type { ClusterSecret } from "./cluster-secret.ts";
import { type Accepted, dialSecurely, LINK_TLS, type SecureDial, type SecureLinks } from "./secure-links.ts";

/** TLS settings of links under a pre-shared key. The empty `ca` trusts no certificate at all. */
export const KEYED_TLS = {
  ...LINK_TLS,
  ciphers: "TLS_AES_128_GCM_SHA256",
  ecdhCurve: "X25519",
  ca: [] as string[],
} as const;

/** OpenSSL reports a handshake under a pre-shared key as a resumed session. Links never resume a real one. */
export function usedPreSharedKey(socket: TLSSocket): boolean {
  return socket.isSessionReused() && socket.getPeerCertificate()?.raw === undefined;
}

export class KeyedLinks implements SecureLinks {
  readonly secret: ClusterSecret;
  readonly #context = createSecureContext(KEYED_TLS);

  constructor(secret: ClusterSecret) {
    this.secret = secret;
  }

  dial(to: TcpNetConnectOpts): SecureDial | null {
    const key = this.secret.ring.current;
    if (key === null) return null;
    let isOffered = false;
    const pskCallback = () => {
      isOffered = true;
      return { psk: key.link, identity: key.id };
    };
    const socket = dialSecurely(to, { ...KEYED_TLS, secureContext: this.#context, pskCallback });
    return {
      socket,
      keyId: key.id,
      isProven: () => isOffered && usedPreSharedKey(socket) && this.allows(key.id),
      mistrust: "it has a different secret or none",
    };
  }

  accept(plain: Socket, { ready, failed }: Accepted): void {
    let keyId: string | null = null;
    let isKeyUnknown = false;
    const options: TLSSocketOptions & Pick<TlsOptions, "pskCallback"> = {
      isServer: true,
      secureContext: this.#context,
      // Called for each identity that the client offers, until one is accepted.
      pskCallback: (_socket, identity) => {
        const key = this.secret.ring.find(identity);
        keyId = key?.id ?? null;
        isKeyUnknown = key === undefined;
        return key?.link ?? null;
      },
    };
    const socket = new TLSSocket(plain, options);
    let isSettled = false;
    const refuse = (why: string): void => {
      if (!isSettled) failed(why);
      isSettled = true;
    };
    socket.on("error", (error: Error & { readonly reason?: string }) =>
      refuse(
        isKeyUnknown
          ? "it has a different secret"
          : `the TLS handshake failed: ${error.reason ?? error.message}`,
      ),
    );
    socket.once("secure", () => {
      // The key may have been removed during the handshake.
      if (keyId === null || !this.allows(keyId) || !usedPreSharedKey(socket)) {
        refuse("it did not prove a current key of the secret");
        socket.destroy();
        return;
      }
      isSettled = true;
      ready(socket, keyId);
    });
  }

  allows(keyId: string | null): boolean {
    const { ring } = this.secret;
    return keyId === null ? ring.opensPlain : ring.find(keyId) !== undefined;
  }

  onChange(listener: () => void): () => void {
    return this.secret.onChange(listener);
  }
}
