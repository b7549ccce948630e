/**
 * Which nodes a command asks: `--http`, else CREMA_HTTP, else the usual port of this machine.
 */
import { DEFAULT_HTTP_PORT, formatAddress, parseAddress } from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";

/** `host:port` of each node named, in their order. Throws `UsageError`. */
export function httpAddresses(
  flag: string | undefined,
  fromEnvironment: string | undefined,
): readonly string[] {
  const origin = flag === undefined ? "CREMA_HTTP" : "--http";
  const text = flag ?? (fromEnvironment || `127.0.0.1:${DEFAULT_HTTP_PORT}`);
  // It may be a password, which is not shown.
  if (text.includes("@"))
    throw new UsageError(
      `${origin} takes host:port; pass credentials with --user or CREMA_USER, and CREMA_PASSWORD`,
    );
  const addresses = text.split(",").map((part) => {
    // As people copy it from a browser.
    const named = part.trim().replace(/^https?:\/\/(.*?)\/?$/, "$1");
    const address = parseAddress(named, DEFAULT_HTTP_PORT);
    if (address === null)
      throw new UsageError(
        part === text
          ? `${origin}: '${text}' is not host:port`
          : `${origin}: '${part}' in '${text}' is not host:port`,
      );
    return formatAddress(address);
  });
  return [...new Set(addresses)];
}
