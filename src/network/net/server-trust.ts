/** Verifies the certificate of a node before a client sends it a password. `CremaClient` and `crema` share this code. */
// @public
import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";

export interface ServerTrust {
  /** PEM certificates of the trusted authorities, or null for those of Node.js. */
  readonly ca: Buffer | null;
  /** The name that every node's certificate must have. If it is null, the node's address or a DNS name in `seedHosts` matches. */
  readonly serverName: string | null;
  /** The hosts that the user configured. Other nodes are discovered by addresses, which certificates rarely name. */
  readonly seedHosts: readonly string[];
}

/** Returns the TLS options for a connection to `host`. */
export function tlsOptionsFor({ ca, serverName, seedHosts }: ServerTrust, host: string): ConnectionOptions {
  const isName = (name: string): boolean => isIP(name) === 0;
  const names = serverName === null ? [host, ...seedHosts.filter(isName)] : [serverName];
  return {
    ...(ca === null ? {} : { ca }),
    servername: names.find(isName) ?? "",
    // The option is explicit, because NODE_TLS_REJECT_UNAUTHORIZED=0 changes the default.
    rejectUnauthorized: true,
    checkServerIdentity(_host, certificate) {
      const errors = names.map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}
