/**
 * Who sends a request, and what they may do.
 */

import type { User } from "../../execution/access/user.ts";
import { type GuardedTransport, SUSPENDED_USER, type Users } from "../../execution/access/users.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { ReadRights } from "../../streams/changes/change-feed.ts";
import { readRightsOf } from "../../streams/changes/stream/read-rights.ts";
import { changeRefusal } from "../redis/change-rights.ts";
import { HttpFailure } from "./http-failure.ts";
import { lackingRule, type RouteRight } from "./route-right.ts";

/** A suspended user keeps these rights, with which an operator inspects and recovers a cluster that has lost its majority. */
const RECOVERY_RIGHTS: readonly RouteRight[] = ["crema|status", "crema|manage"];

export class Caller {
  readonly #users: Users;
  readonly #user: User;
  readonly #doubt: HttpFailure | null;
  /** Whether the credentials of the request still authenticate this user. */
  readonly isCurrent: () => boolean;

  /** `doubt`: why it may be somebody else than `user`, and then only what is for everybody is served. */
  constructor(users: Users, user: User, doubt: HttpFailure | null, isCurrent: () => boolean) {
    this.#users = users;
    this.#user = user;
    this.#doubt = doubt;
    this.isCurrent = isCurrent;
  }

  /** Also of a user that needs no password. */
  get userName(): string {
    return this.#user.name;
  }

  /** null for whoever needs no password. */
  get name(): string | null {
    return this.#user.isOpen ? null : textFromBinary(this.#user.name);
  }

  /** Whether they may know more of this node than whether it is well. Rules may change while a request runs, and users go. */
  get mayKnow(): boolean {
    return this.isCurrent() && this.#doubt === null && lackingRule(this.#user, "crema|status", "") === null;
  }

  /** Whether {@link check} would let them pass. */
  may(right: RouteRight, parameter: string): boolean {
    return (
      this.#doubt === null &&
      !this.#isSuspendedFrom(right) &&
      lackingRule(this.#user, right, parameter) === null
    );
  }

  /** Whether their key patterns allow reading `key`, a binary string. */
  mayRead(key: string): boolean {
    return (
      this.#doubt === null &&
      !this.#isSuspendedFrom("get") &&
      someRules(this.#user, (rules) => rules.mayUse(key, "read"))
    );
  }

  /** Whether one of their key patterns allows reading every key that begins with `prefix`, a binary string. */
  mayReadPrefix(prefix: string): boolean {
    return (
      this.#doubt === null &&
      !this.#isSuspendedFrom("get") &&
      someRules(this.#user, (rules) => rules.mayUsePrefix(prefix, "read"))
    );
  }

  /** What they may get of the change stream. */
  get readRights(): ReadRights {
    return readRightsOf(this.#user);
  }

  /** Throws `HttpFailure` unless they may follow the change stream, still. */
  checkChanges(slowsWriters: boolean): void {
    if (this.#isSuspendedFrom("sync")) throw suspended();
    const refusal = changeRefusal(this.#user, slowsWriters);
    if (refusal !== null) throw new HttpFailure(403, "NOT_ALLOWED", refusal);
  }

  /** Calls `revoke` once the credentials are no longer valid or `check` throws. @see Users.guard */
  guard(response: GuardedTransport, check: () => void, revoke: (error: Error) => void): void {
    const checkAll = (): void => {
      if (!this.isCurrent()) throw new HttpFailure(403, "NOT_ALLOWED", "authentication required");
      check();
    };
    this.#users.guard(response, checkAll, revoke);
  }

  /** Why {@link check} would refuse a signed-in user; null if it would not. */
  refusalOf(right: RouteRight, parameter: string): string | null {
    const rule = lackingRule(this.#user, right, parameter);
    return rule === null ? null : notAllowed(this.#user.name, rule).message;
  }

  /** Throws `HttpFailure` unless they may use a route that needs `right`. `parameter`: of the route, decoded. */
  check(right: RouteRight, parameter: string): void {
    if (right === "nothing") return;
    if (this.#doubt !== null) throw this.#doubt;
    if (this.#user === this.#users.nobody) throw notAuthenticated();
    const rule = lackingRule(this.#user, right, parameter);
    if (rule !== null) throw notAllowed(this.#user.name, rule);
    if (this.#isSuspendedFrom(right)) throw suspended();
  }

  #isSuspendedFrom(right: RouteRight): boolean {
    return this.#users.isSuspended(this.#user) && !RECOVERY_RIGHTS.includes(right);
  }
}

function suspended(): CremaError {
  return new CremaError("CREMA_NO_QUORUM", SUSPENDED_USER, { retryable: true });
}

function notAuthenticated(): HttpFailure {
  const message = "authentication required: send the password with basic authentication or as a bearer token";
  return new HttpFailure(401, "NOT_AUTHENTICATED", message);
}

function notAllowed(name: string, rule: string): HttpFailure {
  return new HttpFailure(
    403,
    "NOT_ALLOWED",
    `permission denied for user ${textFromBinary(name)}: the ACL rule ${rule} is required`,
  );
}
