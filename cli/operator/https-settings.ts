/** Whether `crema` uses HTTPS, and how it verifies the nodes. It never falls back to plain HTTP. */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { DEFAULT_HTTP_PORT, parseAddress } from "../../src/index.ts";
import type { ServerTrust } from "../../src/network/net/server-trust.ts";
import { UsageError } from "../usage-error.ts";
import { httpAddresses } from "./http-addresses.ts";

type Settings = Readonly<Record<string, string | undefined>>;

/** Returns null for plain HTTP. An `https://` address, a CA or a server name turns HTTPS on for all nodes. Throws `UsageError`. */
export function serverTrust(flags: Settings, environment: Settings): ServerTrust | null {
  const urls = (flags.http ?? environment.CREMA_HTTP ?? "").split(",").map((part) => part.trim());
  const caPath = flags["server-ca"] ?? (environment.CREMA_SERVER_CA || null);
  const serverName = flags["server-name"] ?? (environment.CREMA_SERVER_NAME || null);
  if (caPath === null && serverName === null && !urls.some((url) => url.startsWith("https://"))) return null;
  const addresses = httpAddresses(flags.http, environment.CREMA_HTTP);
  const plain = urls.find((url) => url.startsWith("http://"));
  if (plain !== undefined)
    throw new UsageError(`${plain} cannot be combined with https:// addresses, a server CA or a server name`);
  const seedHosts = addresses.flatMap((address) => parseAddress(address, DEFAULT_HTTP_PORT)?.host ?? []);
  return { ca: caPath === null ? null : readAuthorities(caPath), serverName, seedHosts };
}

export function readAuthorities(path: string): Buffer {
  try {
    const pem = readFileSync(path);
    // TLS accepts any text as authorities, and would then trust no node.
    new X509Certificate(pem);
    return pem;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new UsageError(`the server CA ${path} is not a readable PEM certificate: ${reason}`);
  }
}
