/**
 * A client on this machine: sockets that only dial, and the client on them.
 */
import { randomBytes } from "node:crypto";
import { Random } from "../base/random.ts";
import { type GivenClientOptions, resolveClientOptions } from "../client/client-options.ts";
import { RejoiningClient } from "../client/rejoining-client.ts";
import { SystemClock } from "../net/system-clock.ts";
import { openDialling } from "../net/tcp-connections.ts";
import { loadKeyHash } from "../placement/key-hash.ts";
import type { FollowedSecret, SecretOptions } from "./followed-secret.ts";

/** Resolves once the client knows the cluster. */
export async function openClient(given: GivenClientOptions): Promise<RejoiningClient> {
  const options = resolveClientOptions(given);
  const secret = await openSecret(options);
  const seed = randomBytes(8);
  const security = secret === null ? {} : { security: secret.security.links };
  const streams = openDialling(security);
  const client = new RejoiningClient(
    {
      clock: new SystemClock(),
      random: new Random(seed.readUInt32BE(0), seed.readUInt32BE(4)),
      streams: {
        ...streams,
        close: async () => {
          secret?.close();
          await streams.close();
        },
      },
      keyHash: await loadKeyHash(),
    },
    options,
  );
  try {
    await client.current.connect(options.connectTimeoutMs, () => given.signal?.aborted === true);
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

async function openSecret(options: SecretOptions): Promise<FollowedSecret | null> {
  if (options.secret === "" && options.secretFile === null) return null;
  const { FollowedSecret } = await import("./followed-secret.ts");
  return FollowedSecret.open(options, () => {});
}
