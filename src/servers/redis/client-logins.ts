/** Authenticates `CremaClient` programs against the node's users, and revokes their logins when a user changes. */
import { clientIds } from "../../execution/access/client-ids.ts";
import type { User } from "../../execution/access/user.ts";
import type { Users } from "../../execution/access/users.ts";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { RequestNotes } from "../../foundation/logging/request-log.ts";
import type { Hello } from "../../network/transport/format/handshake-codec.ts";
import { decodeLogin, type LoginProof } from "../../network/transport/format/login-codec.ts";
import type { Login, Logins } from "../../network/transport/logins.ts";
import { strangerText, wrongPasswordDelayMs } from "./sign-in.ts";

/** The maximum number of hosts whose failed logins are remembered. */
const HOSTS_MAX = 1_024;

export interface LoginCounters {
  failed: number;
  denied: number;
}

export class ClientLogins implements Logins {
  readonly counters: LoginCounters = { failed: 0, denied: 0 };
  readonly #users: Users;
  readonly #log: Pick<RequestNotes, "notLetIn">;
  /** Consecutive failed logins. They are counted by host, because a connection has only one attempt. */
  readonly #failures = new Map<string, number>();
  #lastId = 0;

  constructor(users: Users, log: Pick<RequestNotes, "notLetIn">) {
    this.#users = users;
    this.#log = log;
  }

  authenticate({ proof, identity }: Hello, from: Address): Login | number {
    const given = decodeLogin(proof);
    const { node, boot } = clientIds(given.user, given.token);
    if (identity.node !== node || identity.boot !== boot)
      throw new WireError("the ids of the client do not belong to its login", 0);
    const user = this.#users.authenticate(given.user, given.password);
    if (user === null) return this.#fail(given.user, from);
    this.#failures.delete(from.host);
    return {
      id: ++this.#lastId,
      user,
      isUnconfirmed: () => this.#users.isUnconfirmed(user),
      onRevoked: (listener) => this.#observe(user, given, listener),
      noteDenial: () => void this.counters.denied++,
    };
  }

  /** Watches are authorised when they begin, so any change of the rules revokes the login. The client then logs in again. */
  #observe(user: User, { user: name, password }: LoginProof, listener: () => void): () => void {
    const rules = rulesOf(user);
    return this.#users.onChange(() => {
      const isOutdated = this.#users.authenticate(name, password) !== user || rulesOf(user) !== rules;
      if (isOutdated || this.#users.isSuspended(user)) listener();
    });
  }

  #fail(name: string, from: Address): number {
    this.counters.failed++;
    const known = this.#users.find(name)?.name ?? null;
    this.#log.notLetIn(() => strangerText(known, `client login from ${formatAddress(from)}`));
    const before = this.#failures.get(from.host) ?? 0;
    this.#failures.delete(from.host);
    const [oldest] = this.#failures.keys();
    if (this.#failures.size >= HOSTS_MAX && oldest !== undefined) this.#failures.delete(oldest);
    this.#failures.set(from.host, before + 1);
    return wrongPasswordDelayMs(before);
  }
}

function rulesOf({ commandRules, keyRules, channelRules }: User): string {
  return `${commandRules}\n${keyRules}\n${channelRules}`;
}
