/** The credentials of a client that logs in as a user, and the TLS settings that protect them. */
import { randomBytes, X509Certificate } from "node:crypto";
import { clientIds } from "../../execution/access/client-ids.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { LoginOptions } from "../../library/client/client-options.ts";
import type { ClientPorts } from "../../library/client/cluster-client.ts";
import type { ConnectionsOptions } from "../../network/net/tcp-connections.ts";
import { dialAsUser } from "../../network/net/user-tls.ts";
import { encodeLogin, LOGIN_TOKEN_BYTES } from "../../network/transport/format/login-codec.ts";
import { FollowedFiles } from "./followed-files.ts";

export interface UserLogin {
  readonly dial: NonNullable<ConnectionsOptions["dialAsUser"]>;
  readonly draw: NonNullable<ClientPorts["login"]>;
  close(): void;
}

/** Prepares a client's login. Rejects with CREMA_CERTIFICATE_INVALID if `serverCa` is unreadable or invalid. */
export async function openUserLogin(
  { user, password, serverCa, serverName }: LoginOptions,
  seedHosts: readonly string[],
): Promise<UserLogin> {
  let ca: Buffer | null = null;
  const file =
    serverCa === null
      ? null
      : await followAuthorities(serverCa, (pem) => {
          ca = pem;
        });
  return {
    dial: (to) => dialAsUser(to, { ca, serverName, seedHosts }),
    draw() {
      const token = randomBytes(LOGIN_TOKEN_BYTES).toString("latin1");
      return { ...clientIds(user, token), proof: encodeLogin({ user, password, token }) };
    },
    close: () => file?.close(),
  };
}

async function followAuthorities(path: string, take: (pem: Buffer) => void): Promise<FollowedFiles> {
  const check = ([pem = Buffer.alloc(0)]: readonly Buffer[]): void => {
    // TLS accepts any text as authorities, and would then trust no node.
    new X509Certificate(pem);
    take(pem);
  };
  try {
    return await FollowedFiles.open([path], check, () => {});
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CremaError("CREMA_CERTIFICATE_INVALID", `option serverCa: ${path}: ${reason}`, { cause });
  }
}
