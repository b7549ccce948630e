/** How clients verify the certificate of a node before they send it a password. `CremaClient` and `crema` share it. */
import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";

export interface ServerTrust {
  /** PEM certificates of the trusted authorities; null: those of Node.js. */
  readonly ca: Buffer | null;
  /** The name that every node's certificate must have; null: the node's address, or a DNS name among `seedHosts`. */
  readonly serverName: string | null;
  /** The hosts that the user configured. Other nodes are discovered by addresses, which certificates rarely name. */
  readonly seedHosts: readonly string[];
}

/** The TLS options for a connection to `host`. */
export function verifying({ ca, serverName, seedHosts }: ServerTrust, host: string): ConnectionOptions {
  const isName = (name: string): boolean => isIP(name) === 0;
  const names = serverName === null ? [host, ...seedHosts.filter(isName)] : [serverName];
  return {
    ...(ca === null ? {} : { ca }),
    servername: names.find(isName) ?? "",
    // Explicit, because NODE_TLS_REJECT_UNAUTHORIZED=0 changes the default.
    rejectUnauthorized: true,
    checkServerIdentity(_host, certificate) {
      const errors = names.map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}
