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

/** Whether the cluster port admits programs without a key, although nobody has accepted that with `insecure`. */
export function isUnprotected({ insecure }: { readonly insecure: boolean }, ring: KeyRing | null): boolean {
  return !insecure && ring?.opensPlain !== false;
}

/**
 * Beyond this machine nodes encrypt, and clients need a password, unless somebody demands it otherwise. A password is no protection while
 * the cluster port admits everybody.
 */
export function refuseInsecureHost(
  options: {
    readonly host: string;
    readonly insecure: boolean;
    readonly password?: string;
    readonly passwordFile?: string | null;
    readonly aclFile?: string | null;
  },
  ring: KeyRing | null,
): void {
  const { host, password, passwordFile, aclFile } = options;
  if (!isUnprotected(options, ring)) return;
  if (isLoopbackHost(host)) {
    if (!(password || passwordFile || aclFile)) return;
    const remedy =
      ring === null
        ? "run 'crema secret > cluster.key' and start every node with --secret-file cluster.key"
        : "remove 'plain' from the secret";
    throw new CremaError(
      "CREMA_INSECURE_HOST",
      `this node has passwords, but its cluster port would admit every program on this machine without one: ${remedy}; ` +
        "or add --insecure if all of them are trusted",
    );
  }
  const why =
    ring === null
      ? "and traffic is not encrypted without a secret: generate one with 'crema secret' and pass it to every node (--secret-file)"
      : "and the secret allows 'plain'";
  throw new CremaError(
    "CREMA_INSECURE_HOST",
    `--host ${host} can be reached from other machines, ${why}; or add --insecure if the network is trusted`,
  );
}
