/**
 * Finds out who sends a request: keeps web pages out, and knows users by their passwords.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import type { User } from "../../execution/access/user.ts";
import { DEFAULT_USER } from "../../execution/access/user.ts";
import type { Users } from "../../execution/access/users.ts";
import { wrongPasswordDelayMs } from "../redis/sign-in.ts";
import { Caller } from "./caller.ts";
import { HttpFailure } from "./http-failure.ts";
import type { PageGuard } from "./page-guard.ts";

export class HttpAccess {
  readonly #users: Users;
  readonly #guard: PageGuard;
  readonly #onStranger: (user: string | null, message: IncomingMessage) => void;
  /** In a row, on each connection. */
  readonly #wrongPasswords = new WeakMap<Socket, number>();

  /** `onStranger` hears of every wrong password; `user`: whose it should have been, null when there is nobody of that name. */
  constructor(
    users: Users,
    guard: PageGuard,
    onStranger: (user: string | null, message: IncomingMessage) => void,
  ) {
    this.#users = users;
    this.#guard = guard;
    this.#onStranger = onStranger;
  }

  /** Rejects for a page of another origin. Whoever sends a wrong password is a stranger, and hears so late, and later each time. */
  async callerOf(message: IncomingMessage, isForOtherPages = false): Promise<Caller> {
    const foreign = this.#guard.foreignPage(message);
    if (foreign !== null && !isForOtherPages) throw foreign;
    const user = this.#userOf(message);
    if (user === null) {
      const [sent] = credentialsIn(message.headers.authorization ?? "");
      this.#onStranger(this.#users.find(sent?.name ?? "")?.name ?? null, message);
      await this.#letWait(message.socket);
      return new Caller(this.#users, this.#users.nobody, wrongPassword(), () => true);
    }
    // A page knows no password. Without one, only the name that it calls gives it away.
    const doubt = user.isOpen ? this.#guard.unknownName(message) : null;
    return new Caller(this.#users, user, doubt, () => this.#userOf(message) === user);
  }

  /** @see Users.settled */
  settled(): Promise<void> {
    return this.#users.settled();
  }

  /** null: a stranger. */
  #userOf(message: IncomingMessage): User | null {
    const { authorization } = message.headers;
    const { count, defaultUser, whoeverComes } = this.#users;
    // Where nobody has set up users, what clients send is meant for others, such as a proxy.
    const isForAll = defaultUser.isOpen && count === 1;
    if (authorization === undefined || isForAll) return whoeverComes;
    for (const { name, password } of credentialsIn(authorization)) {
      const user = this.#users.authenticate(name, password);
      if (user !== null) return user;
    }
    return null;
  }

  async #letWait(socket: Socket): Promise<void> {
    const before = this.#wrongPasswords.get(socket) ?? 0;
    this.#wrongPasswords.set(socket, before + 1);
    await delay(wrongPasswordDelayMs(before), undefined, { ref: false });
  }
}

function wrongPassword(): HttpFailure {
  return new HttpFailure(401, "WRONG_PASSWORD", "invalid user name or password");
}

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
