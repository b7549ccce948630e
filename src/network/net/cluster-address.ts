/**
 * The cluster address of a node: one number for gossip (UDP) and links (TCP).
 */
import { isLoopbackHost } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Datagrams } from "../transport/network.ts";
import { openDatagrams } from "./datagrams.ts";
import { HostNames } from "./host-names.ts";
import type { ClusterSecurity } from "./secret/cluster-security.ts";
import type { KeyRing } from "./secret/key-ring.ts";
import { type MachineStreams, openStreams, type StreamsOptions } from "./streams.ts";

/** Ports tried when the system picks one for TCP and UDP must find the same one free. */
const FREE_PORT_TRIES = 20;

export interface ClusterAddressOptions extends Pick<StreamsOptions, "connectionLimit" | "log" | "users"> {
  /** null: nothing is encrypted. */
  readonly security?: ClusterSecurity | null;
}

/** Binds both. With port 0 any number that is free for both. Rejects with CREMA_ADDRESS_IN_USE. */
export async function bindClusterAddress(
  host: string,
  port: number,
  names: HostNames = new HostNames(),
  { security = null, ...options }: ClusterAddressOptions = {},
): Promise<{ readonly streams: MachineStreams; readonly datagrams: Datagrams }> {
  const links = security === null ? {} : { security: security.links };
  for (let tries = 1; ; tries++) {
    const streams = await openStreams({ ...options, ...links, host, port, names });
    try {
      const datagrams = await openDatagrams({ host, port: streams.local.port }, undefined, names);
      return { streams, datagrams: security?.seal(datagrams) ?? datagrams };
    } catch (error) {
      await streams.close();
      const taken = error instanceof CremaError && error.code === "CREMA_ADDRESS_IN_USE";
      if (!taken || port !== 0 || tries >= FREE_PORT_TRIES) throw error;
    }
  }
}

/** Beyond this machine nodes encrypt, and clients need a password, unless somebody demands it otherwise. */
export function refuseInsecureHost(
  { host, insecure }: { readonly host: string; readonly insecure: boolean },
  ring: KeyRing | null,
): void {
  if (isLoopbackHost(host) || insecure || ring?.opensPlain === false) return;
  const why =
    ring === null
      ? "and traffic is not encrypted without a secret: generate one with 'crema secret' and pass it to every node (--secret-file)"
      : "and the secret allows 'plain'";
  throw new CremaError(
    "CREMA_INSECURE_HOST",
    `--host ${host} can be reached from other machines, ${why}; or add --insecure if the network is trusted`,
  );
}
