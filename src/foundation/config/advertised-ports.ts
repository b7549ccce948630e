/** The options for ports that are mapped to other numbers, as by `docker run -p` or a NAT. */
import { type OptionSpec, port } from "./option-kinds.ts";

function advertisedPort<const Name extends string>(
  name: Name,
  clients: string,
): OptionSpec<number, `advertise-${Name}-port`> {
  return port(0, {
    flag: `advertise-${name}-port`,
    group: "listening",
    scope: "machine",
    meaning: `mapped port that ${clients} are told`,
    placeholder: "n",
    defaultText: `--${name}-port`,
  });
}

export const ADVERTISED_PORT_OPTIONS = {
  /** Port at which clients reach `respPort` from outside. Sentinel and cluster clients are told it. 0 = the port that the node listens on. */
  advertiseRespPort: advertisedPort("resp", "Redis clients"),
  /** Port at which clients reach `sentinelPort` from outside. 0 = the port that the node listens on. */
  advertiseSentinelPort: advertisedPort("sentinel", "Sentinel clients"),
  /** Port at which `crema` and the dashboard reach `httpPort` from outside. 0 = the port that the node listens on. */
  advertiseHttpPort: advertisedPort("http", "HTTP clients"),
} as const;

/** Returns the port to advertise for a server, or 0 if the server is not listening. */
export function portToAdvertise(listening: { readonly port: number } | null, advertised: number): number {
  return listening === null ? 0 : advertised || listening.port;
}
