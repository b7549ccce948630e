/**
 * The password that a cluster's secret gives to clients: the machines that have the secret need nothing else to talk to their nodes.
 */
import { readFileSync } from "node:fs";
import { KeyRing } from "../../src/network/net/secret/key-ring.ts";
import { CommandFailed } from "../command-failed.ts";

/** null: there is no secret. Throws `CommandFailed` if there is one that cannot be read. */
export function passwordOfSecret(environment: Readonly<Record<string, string | undefined>>): string | null {
  const { CREMA_SECRET, CREMA_SECRET_FILE } = environment;
  try {
    if (CREMA_SECRET?.trim()) return passwordIn(CREMA_SECRET);
    return CREMA_SECRET_FILE ? passwordIn(readFileSync(CREMA_SECRET_FILE)) : null;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CommandFailed(`the secret cannot be read: ${reason}`, { cause: error });
  }
}

function passwordIn(secret: Uint8Array | string): string | null {
  return KeyRing.parse(secret).keys[0]?.password ?? null;
}
