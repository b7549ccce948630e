/** The transport's view of clients that log in as users. Such a connection is never a member, whatever its hello says. */
// @public
import type { Address } from "../../foundation/base/address.ts";
import type { KeyAccess } from "../../foundation/base/categories.ts";
import type { WithSelectors } from "../../foundation/base/selectors.ts";
import type { Hello } from "./format/handshake-codec.ts";

/** The current ACL rules of a user. Keys are binary strings. */
export interface UserRights extends AccessRules, WithSelectors<AccessRules> {
  readonly name: string;
}

/** The root rules of a user, or one of its selectors. */
export interface AccessRules {
  readonly mayReadAll: boolean;
  mayRun(command: string, firstArgument?: string): boolean;
  mayUse(key: string, access: KeyAccess): boolean;
  /** Whether one rule allows every key that begins with `prefix`. */
  mayUsePrefix(prefix: string, access: KeyAccess): boolean;
  mayHear(channel: string, isPattern: boolean): boolean;
}

/** The authentication of one connection. */
export interface Login {
  /** An id that is unique in this process. */
  readonly id: number;
  readonly user: UserRights;
  /** Whether the node cannot confirm now that the user still has access. The connection must then not be served. */
  isUnconfirmed(): boolean;
  /** Calls `listener` once the password or the rules of the login are outdated, or its user is suspended. Returns a function that ends the observation. */
  onRevoked(listener: () => void): () => void;
  /** Counts a request that the user's rules forbid. */
  noteDenial(): void;
}

export interface Logins {
  /** Returns the login, or for a failed one the delay of its refusal in milliseconds. Throws `WireError` for a malformed proof. */
  authenticate(hello: Hello, from: Address): Login | number;
}
