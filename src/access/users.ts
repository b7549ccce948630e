/**
 * Everybody who may come through the doors of a node. There is always a user called `default`: whoever gives no name is that one. Until
 * somebody says otherwise it needs no password and may do everything.
 *
 * Texts are binary strings, one character for each byte, as the Redis door reads them.
 */
import { hashPassword } from "./passwords.ts";
import type { Right } from "./rights.ts";
import { Rights } from "./rights.ts";
import type { RuleError } from "./rule-error.ts";
import { DEFAULT_USER, User } from "./user.ts";

/** The first rule that could not be obeyed. */
export interface RuleRefusal {
  readonly rule: string;
  readonly error: RuleError;
}

export class Users {
  readonly rights: Rights;
  /** Never another object, for connections keep it. */
  readonly defaultUser: User;
  /** Who has not said yet who they are. Called default, as in Redis, but may do nothing. */
  readonly nobody: User;
  readonly #byName = new Map<string, User>();
  readonly #listeners = new Set<() => void>();

  /** `commands`: what can be allowed and forbidden, beside the rights of crema itself. */
  constructor(commands: readonly Right[]) {
    this.rights = new Rights(commands);
    this.defaultUser = this.#freshDefaultUser();
    this.nobody = new User(DEFAULT_USER, this.rights);
    this.#byName.set(DEFAULT_USER, this.defaultUser);
  }

  /** Who somebody is that has not given a name. */
  get whoeverComes(): User {
    return this.defaultUser.isOpen ? this.defaultUser : this.nobody;
  }

  /** By name, in order. */
  get all(): readonly User[] {
    return [...this.#byName.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  find(name: string): User | undefined {
    return this.#byName.get(name);
  }

  /** Who comes in with `name` and `password`; null for nobody. Takes as long for a name that is none as for a wrong password. */
  authenticate(name: string, password: string): User | null {
    const hash = hashPassword(password);
    const user = this.#byName.get(name);
    const isRight = (user ?? this.defaultUser).accepts(hash);
    return user !== undefined && isRight ? user : null;
  }

  /** Changes the user called `name`, or makes them, by all of `rules` or none. Whoever is there as this user has the new rules at once. */
  set(name: string, rules: readonly string[]): RuleRefusal | null {
    const user = this.#byName.get(name);
    const draft = user?.copy() ?? new User(name, this.rights);
    for (const rule of rules) {
      const error = draft.apply(rule);
      if (error !== null) return { rule, error };
    }
    if (user === undefined) this.#byName.set(name, draft);
    else user.become(draft);
    this.#changed();
    return null;
  }

  /** Who was removed, whose connections have to end; null when there is nobody of that name. The default user stays. */
  remove(name: string): User | null {
    const user = this.#byName.get(name);
    if (user === undefined || user === this.defaultUser) return null;
    this.#byName.delete(name);
    this.#changed();
    return user;
  }

  /** Puts `users` in the place of all; a default user that they lack is off. Returns those who are gone or have other rules now: their connections have to end. */
  replaceAll(users: readonly User[]): readonly User[] {
    const before = new Map(this.#byName);
    this.#byName.clear();
    this.#byName.set(DEFAULT_USER, this.defaultUser);
    for (const user of [new User(DEFAULT_USER, this.rights), ...users]) {
      const known = before.get(user.name);
      if (user.name === DEFAULT_USER) this.defaultUser.become(user);
      else this.#byName.set(user.name, known?.equals(user) === true ? known : user);
    }
    this.#changed();
    return [...before.values()].filter((user) => this.#byName.get(user.name) !== user);
  }

  /**
   * The default user passes with any password of `hashes` from now on: SHA-256 in hexadecimal, see `hashPassword`. `isOpen`: without one, too.
   * Who is there already stays.
   */
  setDefaultPasswords(hashes: readonly string[], isOpen: boolean): void {
    this.defaultUser.setPasswords(hashes, isOpen);
    this.#changed();
  }

  /** Calls `listener` after each change of any user, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }

  #freshDefaultUser(): User {
    const user = new User(DEFAULT_USER, this.rights);
    for (const rule of ["on", "nopass", "~*", "&*", "+@all"]) user.apply(rule);
    return user;
  }
}
