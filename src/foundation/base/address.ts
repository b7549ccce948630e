/**
 * Network addresses as values: parsing, printing, comparing. Resolving a name is an adapter's work.
 */

/** A network address. The cluster address of a node uses one port number for UDP gossip and TCP links. */
export interface Address {
  /** An IP address or a DNS name, without brackets. */
  readonly host: string;
  /** 1 .. 65535 (0 only in a request to bind any free port). */
  readonly port: number;
}

/** Formats an address as `host:port`, with brackets around an IPv6 host. */
export function formatAddress(address: Address): string {
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

export function sameAddress(left: Address, right: Address): boolean {
  return left.port === right.port && left.host === right.host;
}

/** Parses `host:port`, `[ipv6]:port`, or a bare host if `defaultPort` is given. Returns null if the text is not an address. */
export function parseAddress(text: string, defaultPort?: number): Address | null {
  const trimmed = text.trim();
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^\s:/[\]]+))(?::(\d{1,5}))?$/.exec(trimmed);
  if (match === null) return null;
  const host = (match[1] ?? match[2] ?? "").toLowerCase();
  const port = match[3] === undefined ? defaultPort : Number(match[3]);
  if (host === "" || port === undefined || port < 1 || port > 65_535) return null;
  // A port without its host. Resolvers would read 7980 as the address 0.0.31.44.
  if (/^\d{1,5}$/.test(host)) return null;
  return { host, port };
}

/** Whether `host` means "this machine" wherever it is dialled: 127.0.0.0/8, ::1, `localhost`. */
export function isLoopbackHost(host: string): boolean {
  return /^(::ffff:)?127(\.\d{1,3}){3}$/i.test(host) || /^[0:]*:0*1$/.test(host) || host === "localhost";
}

/** Whether `host` is a link-local address of IPv6, which says nothing without the interface that leads there. */
export function isLinkLocalHost(host: string): boolean {
  return /^fe[89ab][0-9a-f]:/i.test(host);
}

/** Whether `host` means all interfaces: an address to listen on, that nobody can dial. */
export function isWildcardHost(host: string): boolean {
  return host === "0.0.0.0" || (host.includes(":") && /^[0:]+$/.test(host));
}

/** Puts a bare IPv6 address in brackets, and returns any other text unchanged. */
export function bracketIpv6(text: string): string {
  const halves = text.split("::");
  const groups = halves.flatMap((half) => (half === "" ? [] : half.split(":")));
  const isComplete = halves.length === 1 ? groups.length === 8 : halves.length === 2 && groups.length < 8;
  return isComplete && groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group)) ? `[${text}]` : text;
}
