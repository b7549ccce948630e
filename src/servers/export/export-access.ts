/** Authentication and authorisation for receivers of the TCP export. */

import { createHash, timingSafeEqual } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_USER, type User } from "../../execution/access/user.ts";
import { SUSPENDED_USER, type Users } from "../../execution/access/users.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import { readRightsOf } from "../../streams/changes/stream/read-rights.ts";
import { changeRefusal } from "../redis/change-rights.ts";
import { wrongPasswordDelayMs } from "../redis/sign-in.ts";
import { type Credentials, ExportRefused, type Grant } from "./export-connection.ts";

export class ExportAccess {
  readonly #users: Users;
  readonly #usersKnown: Promise<void>;
  readonly #token: string;
  readonly #tokenUser: string;

  /** `token` and `tokenUser` are empty if they are not set. */
  constructor(users: Users, usersKnown: Promise<void>, token: string, tokenUser: string) {
    this.#usersKnown = usersKnown;
    this.#users = users;
    this.#token = token;
    this.#tokenUser = tokenUser;
  }

  /** Returns the grant for the collector, and for a subscriber that has the token. */
  async configured(): Promise<Grant> {
    await this.#usersKnown;
    await this.#users.settled();
    if (this.#tokenUser === "") return { rights: null, guard: () => {} };
    const user = this.#users.find(binaryFromText(this.#tokenUser));
    if (user === undefined)
      throw new ExportRefused("NOT_ALLOWED", `user ${this.#tokenUser} of --changes-user does not exist`);
    // The token is the credential. The user only supplies the rules, so it may be one that cannot log in.
    return this.#grantOf(user, () => this.#users.find(user.name) === user);
  }

  async admit({ user: name = DEFAULT_USER, password = "", token }: Credentials): Promise<Grant> {
    if (
      typeof token === "string" &&
      this.#token !== "" &&
      timingSafeEqual(digest(token), digest(this.#token))
    )
      return this.configured();
    await this.#usersKnown;
    await this.#users.settled();
    const isWellFormed = token === undefined && typeof name === "string" && typeof password === "string";
    const authenticate = (): User | null => {
      const user = isWellFormed
        ? this.#users.authenticate(binaryFromText(name), binaryFromText(password))
        : null;
      // With a token set, a user who needs no password must not be a way around it.
      return user?.isOpen === true && this.#token !== "" ? null : user;
    };
    const user = authenticate();
    if (user !== null) return this.#grantOf(user, () => authenticate() === user);
    await sleep(wrongPasswordDelayMs(0));
    throw new ExportRefused(
      "NOT_AUTHENTICATED",
      "authentication failed: send the token, or a user and password",
    );
  }

  #grantOf(user: User, isCurrent: () => boolean): Grant {
    const check = (slowsWriters: boolean): void => {
      const refusal = isCurrent() ? changeRefusal(user, slowsWriters) : "authentication required";
      if (refusal !== null) throw new ExportRefused("NOT_ALLOWED", refusal);
      if (this.#users.isSuspended(user))
        throw new CremaError("CREMA_NO_QUORUM", SUSPENDED_USER, { retryable: true });
    };
    return {
      rights: readRightsOf(user),
      guard: (socket, slowsWriters, revoke) => this.#users.guard(socket, () => check(slowsWriters), revoke),
    };
  }
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
