/**
 * A client on this machine: sockets that only dial, and the client on them.
 */

import { randomBytes } from "node:crypto";
import { CloseStack, openOrClose } from "../../foundation/base/close-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { Random } from "../../foundation/base/random.ts";
import { loadKeyHash } from "../../foundation/sharding/key-hash.ts";
import {
  type ClientOptions,
  type GivenClientOptions,
  resolveClientOptions,
} from "../../library/client/client-options.ts";
import type { ClientPorts } from "../../library/client/cluster-client.ts";
import { RejoiningClient } from "../../library/client/rejoining-client.ts";
import { openProviders } from "../../network/discovery/open-providers.ts";
import { SystemClock } from "../../network/net/system-clock.ts";
import { openDialling } from "../../network/net/tcp-connections.ts";
import type { FollowedSecret, SecretOptions } from "./followed-secret.ts";
import type { UserLogin } from "./user-login.ts";

/** Resolves once the client knows the cluster. */
export async function openClient(given: GivenClientOptions): Promise<RejoiningClient> {
  const options = resolveClientOptions(given);
  return openOrClose(async (onFailure) => {
    const ports = await openClientPorts(given.nodes, options, onFailure.add(new CloseStack()));
    const client = onFailure.add(new RejoiningClient(ports, options));
    await client.current.connect(options.connectTimeoutMs, given.signal);
    return client;
  });
}

/** Resolves without waiting for the cluster. */
export async function createClient(given: GivenClientOptions): Promise<RejoiningClient> {
  const options = resolveClientOptions(given);
  return openOrClose(async (onFailure) => {
    const ports = await openClientPorts(given.nodes, options, onFailure.add(new CloseStack()));
    if (given.signal?.aborted === true)
      throw new CremaError("CREMA_ABORTED", "connecting was aborted", { cause: given.signal.reason });
    const client = onFailure.add(new RejoiningClient(ports, options));
    client.connectInBackground(given.signal);
    return client;
  });
}

/** Registers what it opens in `sockets`, which closes with the streams. */
export async function openClientPorts(
  nodes: GivenClientOptions["nodes"],
  options: ClientOptions,
  sockets: CloseStack,
): Promise<ClientPorts> {
  const seedProviders = await openProviders(nodes, sockets);
  const secret = sockets.add(await openSecret(options));
  const login = sockets.add(await openLogin(options));
  const streams = sockets.add(
    openDialling({
      ...(secret === null ? {} : { security: secret.security.links }),
      ...(login === null ? {} : { dialAsUser: login.dial }),
    }),
  );
  const seed = randomBytes(8);
  return {
    clock: new SystemClock(),
    random: new Random(seed.readUInt32BE(0), seed.readUInt32BE(4)),
    streams: { ...streams, close: () => sockets.close() },
    seedProviders,
    ...(login === null ? {} : { login: login.draw }),
    keyHash: await loadKeyHash(),
  };
}

async function openSecret(options: SecretOptions): Promise<FollowedSecret | null> {
  if (options.secret === "" && options.secretFile === null) return null;
  const { FollowedSecret } = await import("./followed-secret.ts");
  return FollowedSecret.open(options, () => {});
}

async function openLogin({ login, nodes }: ClientOptions): Promise<UserLogin | null> {
  if (login === null) return null;
  const { openUserLogin } = await import("./user-login.ts");
  return openUserLogin(
    login,
    nodes.map(({ host }) => host),
  );
}
