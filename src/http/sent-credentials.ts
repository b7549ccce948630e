/**
 * The `Authorization` header: basic authentication, or a bearer token that is the password of the default user, or `user:password`.
 *
 * Texts are binary strings, as the Redis door reads them.
 * @see RFC 7617, RFC 6750
 */
import { DEFAULT_USER } from "../access/user.ts";

/** Who somebody says they are. */
export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** What `header` can mean; nothing if it is of another kind. */
export function credentialsIn(header: string): readonly Credentials[] {
  const [, scheme = "", sent = ""] = /^(\S+) +(.*)$/s.exec(header) ?? [];
  switch (scheme.toLowerCase()) {
    case "basic":
      return pairIn(Buffer.from(sent, "base64").toString("latin1"));
    case "bearer":
      // A password may have a colon, too.
      return [...pairIn(sent), { name: DEFAULT_USER, password: sent }];
    default:
      return [];
  }
}

/** `user:password`; without a name the default user is meant. */
function pairIn(text: string): readonly Credentials[] {
  const colon = text.indexOf(":");
  if (colon < 0) return [];
  return [{ name: text.slice(0, colon) || DEFAULT_USER, password: text.slice(colon + 1) }];
}
