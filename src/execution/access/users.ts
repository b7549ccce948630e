/**
 * The users of a node: its local ones, and those of the cluster, which hide local users of the same name. There is always a user called
 * `default`, for clients that give no name. Unless it is configured, it needs no password and may do everything.
 *
 * Texts are binary strings, one character for each byte, as the Redis server reads them.
 */
// @public
import { hashPassword } from "./passwords.ts";
import type { Right } from "./rights.ts";
import { Rights } from "./rights.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";
import { DEFAULT_USER, User } from "./user.ts";

/** The first rule that could not be obeyed. */
export interface RuleRefusal {
  readonly rule: string;
  /** The position of its first word among the given rules. */
  readonly index: number;
  readonly error: RuleError;
}

/** Called after users have changed. Connections of the users in `signedOut` must end; others have their new rules already. */
export type UsersListener = (signedOut: readonly User[]) => void;

/**
 * `new-cluster`: this node has had no users of that cluster yet, so the cluster has authorised none of the present connections.
 * `own-change`: the rules of the default user were just set through this node.
 */
export type UsersOrigin = "new-cluster" | "own-change" | "other-change";

/** Tells whether this process has the cluster's recent changes of users. */
export interface UsersConfirmation {
  readonly isCurrent: boolean;
  /** Whether the last attempt to confirm them has failed, so that waiting for another is pointless. */
  readonly hasFailed: boolean;
  /** Resolves when an attempt has ended. */
  renew(): Promise<void>;
}

/** Why a user is refused while {@link Users.isSuspended} holds. */
export const SUSPENDED_USER =
  "this node has lost contact with its cluster, and cannot confirm that the user still has access";

/** A socket or an HTTP response. */
export interface GuardedTransport {
  readonly destroyed: boolean;
  once(event: "close", listener: () => void): unknown;
}

export class Users {
  readonly rights: Rights;
  /** Never another object, for connections keep it. */
  readonly defaultUser: User;
  /** Who has not said yet who they are. Called default, as in Redis, but may do nothing. */
  readonly nobody: User;
  /** Returns what vouches for the cluster's users. Without one, they count as current. */
  confirmation: () => UsersConfirmation | null = () => null;
  /** The users in effect. Connections keep these objects, so a change of rules updates them in place. */
  readonly #byName = new Map<string, User>();
  /** The definitions that those derive from. */
  #local = new Map<string, User>();
  /** null: the cluster has deleted that user. */
  #cluster: ReadonlyMap<string, User | null> = new Map();
  readonly #listeners = new Set<UsersListener>();

  /** `commands`: what can be allowed and forbidden, beside the rights of crema itself. */
  constructor(commands: readonly Right[]) {
    this.rights = new Rights(commands);
    this.defaultUser = new User(DEFAULT_USER, this.rights);
    for (const rule of ["on", "nopass", "~*", "&*", "+@all"]) this.defaultUser.apply(rule);
    this.nobody = new User(DEFAULT_USER, this.rights);
    this.#byName.set(DEFAULT_USER, this.defaultUser);
    this.#local.set(DEFAULT_USER, this.defaultUser.copy());
  }

  /** Who somebody is that has not given a name. */
  get whoeverComes(): User {
    return this.defaultUser.isOpen ? this.defaultUser : this.nobody;
  }

  /** The users in effect, ordered by name. */
  get all(): readonly User[] {
    return byName(this.#byName);
  }

  /** The definitions of this node's own users, including hidden ones, ordered by name. */
  get local(): readonly User[] {
    return byName(this.#local);
  }

  get count(): number {
    return this.#byName.size;
  }

  find(name: string): User | undefined {
    return this.#byName.get(name);
  }

  /** The object that {@link setClusterUsers} was given. Passing it again marks the user as unchanged. */
  clusterDefinition(name: string): User | null | undefined {
    return this.#cluster.get(name);
  }

  /** Whether the cluster defines `name`, or has deleted it. */
  isClusterUser(name: string): boolean {
    return this.#cluster.has(name);
  }

  /** Whether the cluster defines `user`, and may have changed or deleted it longer ago than the bound. Local users never are. */
  isUnconfirmed(user: User): boolean {
    if (this.#cluster.size === 0 || user === this.nobody || !this.#cluster.has(user.name)) return false;
    return this.confirmation()?.isCurrent === false;
  }

  /** Whether `user` must be refused, because it is unconfirmed and the cluster does not respond. */
  isSuspended(user: User): boolean {
    return this.isUnconfirmed(user) && this.confirmation()?.hasFailed === true;
  }

  /** Returns what a request must wait for before its user is checked, as after a pause of this process; null if there is nothing. */
  pendingConfirmation(): Promise<void> | null {
    const confirmation = this.#cluster.size === 0 ? null : this.confirmation();
    return confirmation === null || confirmation.hasFailed || confirmation.isCurrent
      ? null
      : confirmation.renew();
  }

  /** Resolves when {@link pendingConfirmation} has nothing left. */
  async settled(): Promise<void> {
    for (let pending = this.pendingConfirmation(); pending !== null; pending = this.pendingConfirmation())
      await pending;
  }

  /** Has the listeners check their connections again, because the cluster's users have become suspended. */
  announceSuspension(): void {
    for (const listener of this.#listeners) listener([]);
  }

  /** Returns a function that removes the listener. */
  onChange(listener: UsersListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Guards a long-lived request. Runs `check` now, where it may throw, and after every change of users until `transport` closes. The first
   * error of a later run goes to `revoke`.
   */
  guard(transport: GuardedTransport, check: () => void, revoke: (error: Error) => void): void {
    check();
    if (transport.destroyed) return;
    const stop = this.onChange(() => {
      try {
        check();
      } catch (error) {
        stop();
        revoke(error as Error);
      }
    });
    transport.once("close", stop);
  }

  /** Who comes in with `name` and `password`; null for nobody. Takes as long for a name that is none as for a wrong password. */
  authenticate(name: string, password: string): User | null {
    const hash = hashPassword(password);
    const user = this.#byName.get(name);
    const isRight = (user ?? this.defaultUser).accepts(hash);
    return user !== undefined && isRight ? user : null;
  }

  /** Creates or changes a local user, by all of `rules` or none. Its connections have the new rules at once. */
  set(name: string, rules: readonly string[]): RuleRefusal | null {
    const draft = this.#local.get(name)?.copy() ?? new User(name, this.rights);
    const refusal = applyRules(draft, rules);
    if (refusal !== null) return refusal;
    this.#local.set(name, draft);
    this.#update([name], () => false);
    return null;
  }

  /** Removes a local user, and returns it if it was in effect. The default user stays. */
  remove(name: string): User | null {
    if (name === DEFAULT_USER || !this.#local.delete(name)) return null;
    return this.#update([name], () => false)[0] ?? null;
  }

  /** Replaces the local users; a default user that `users` lack is off. Returns the named users that are gone or have changed. */
  replaceAll(users: readonly User[]): readonly User[] {
    const names = [...this.#local.keys(), ...users.map(({ name }) => name)];
    this.#local = new Map([new User(DEFAULT_USER, this.rights), ...users].map((user) => [user.name, user]));
    return this.#update(names, (name) => name !== DEFAULT_USER);
  }

  /**
   * Replaces the cluster's users. When the cluster takes over a local user, its clients stay if they could sign in again. Those of the default
   * user stay, as after a password change. No client continues under a local definition.
   * Anonymous clients stay only after an `own-change`: any other member may have admitted them after the change, while it was behind.
   */
  setClusterUsers(users: ReadonlyMap<string, User | null>, origin: UsersOrigin): void {
    const isNewCluster = origin === "new-cluster";
    const wasOpen = this.defaultUser.isOpen;
    const before = this.#cluster;
    this.#cluster = users;
    const names = [...before.keys(), ...this.#cluster.keys()].filter(
      (name) => before.get(name) !== this.#cluster.get(name),
    );
    this.#update(names, (name) => {
      const closesDefault = name === DEFAULT_USER && wasOpen && this.#cluster.get(name)?.isOpen === false;
      if (isNewCluster || (closesDefault && origin !== "own-change")) return true;
      if (before.has(name)) return !this.#cluster.has(name);
      return name !== DEFAULT_USER && !admitsAllOf(this.#cluster.get(name), this.#local.get(name));
    });
  }

  /**
   * The local default user passes with any password of `hashes` from now on: SHA-256 in hexadecimal, see `hashPassword`. `isOpen`: without one,
   * too. Its connections stay.
   */
  setDefaultPasswords(hashes: readonly string[], isOpen: boolean): void {
    this.#local.get(DEFAULT_USER)?.setPasswords(hashes, isOpen);
    this.#update([DEFAULT_USER], () => false);
  }

  /** Puts the definitions of `names` into effect. Returns the users that are signed out: removed ones, and changed ones if `signsOut`. */
  #update(names: readonly string[], signsOut: (name: string) => boolean): readonly User[] {
    const signedOut: User[] = [];
    for (const name of new Set(names)) {
      const definition = (this.#cluster.has(name) ? this.#cluster : this.#local).get(name) ?? undefined;
      const user = this.#byName.get(name);
      if (user !== undefined && definition?.equals(user) === true) continue;
      const isKept = user !== undefined && definition !== undefined && !signsOut(name);
      if (user !== undefined && !isKept) signedOut.push(user);
      if (definition === undefined) this.#byName.delete(name);
      else if (isKept || user === this.defaultUser) user.become(definition);
      else this.#byName.set(name, definition.copy());
    }
    for (const listener of this.#listeners) listener(signedOut);
    return signedOut;
  }
}

/** Applies `rules` to `user` up to the first invalid one. The words of a selector may be separate elements. */
export function applyRules(user: User, rules: readonly string[]): RuleRefusal | null {
  for (let index = 0; index < rules.length;) {
    let last = index;
    if (rules[index]?.startsWith("(")) while (rules[last]?.endsWith(")") === false) last++;
    if (last === rules.length) return { rule: rules[index] ?? "", index, error: RULE_ERRORS.unmatched };
    const rule = rules.slice(index, last + 1).join(" ");
    const error = user.apply(rule);
    if (error !== null) return { rule, index, error };
    index = last + 1;
  }
  return null;
}

/** Whether every password of `former` passes for `user`. */
function admitsAllOf(user: User | null | undefined, former: User | undefined): boolean {
  if (user == null || former === undefined) return false;
  return user.isOpen || (!former.isOpen && former.passwordHashes.every((hash) => user.accepts(hash)));
}

function byName(users: ReadonlyMap<string, User>): readonly User[] {
  return [...users.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
}
