/** A cluster user that one node creates and deletes, and a connection to another node signs in as. It may use only some keys. */

import { findMember } from "../../fleet/cluster/cluster-map.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { BY_PROGRAM, type SettingsChange } from "../../requests/contracts/settings-api.ts";
import type { Reply } from "../../streams/import/resp/reply-parser.ts";
import { outcomeOf } from "../faults/checked-workload.ts";
import { mismatch, type Operation, textOf } from "./operation.ts";
import type { Command } from "./redis-model.ts";
import type { RedisPort } from "./redis-port.ts";

const FORBIDDEN = "redis-forbidden";

export class ClusterUser {
  readonly #name: string;
  readonly #admin: RedisPort;
  readonly #port: RedisPort;
  /** A node without a majority refuses AUTH, and the connection then stays the default user's. */
  #isSignedIn = false;

  /** `admin` makes the changes, and `port` has the connection. */
  constructor(name: string, admin: RedisPort, port: RedisPort) {
    this.#name = name;
    this.#admin = admin;
    this.#port = port;
  }

  /** Resolves with operations that sign in and try a forbidden key, or with none if the connection's node has not confirmed the user. */
  async create(prefixes: readonly string[]): Promise<Operation[]> {
    const rules = ["on", ">secret", "+@all", ...prefixes.map((prefix) => `~${prefix}*`)];
    if (!(await this.#isConfirmed(this.#admin.settings.setUser(this.#name, rules, BY_PROGRAM)))) return [];
    const allowed = `${prefixes[0]}unused`;
    return [
      { commands: [["AUTH", this.#name, "secret"]], check: (reply) => this.#checkSignIn(reply) },
      this.#denied(["SET", FORBIDDEN, "1"]),
      this.#denied(["MGET", allowed, FORBIDDEN]),
      this.#denied(["EVAL", "return redis.call('GET', ARGV[1])", "1", allowed, FORBIDDEN]),
    ];
  }

  /** Resolves with an operation that must not succeed any more, or with none if the connection's node has not confirmed the deletion. */
  async delete(): Promise<Operation[]> {
    if (!this.#admin.life.process.running) return [];
    const deletion = this.#admin.settings.deleteUsers([this.#name], BY_PROGRAM);
    return (await this.#isConfirmed(deletion)) ? [this.#denied(["PING"])] : [];
  }

  async #isConfirmed(change: Promise<SettingsChange>): Promise<boolean> {
    const { nodeId } = this.#port.life.node;
    const outcome = await outcomeOf(change);
    const { map } = this.#admin.life.node.control;
    if (outcome instanceof CremaError || map === null) return false;
    return findMember(map, nodeId)?.state === "alive" && !outcome.unconfirmed.includes(nodeId);
  }

  #checkSignIn(reply: Reply): string | null {
    this.#isSignedIn = true;
    return mismatch(reply, "OK");
  }

  #denied(command: Command): Operation {
    const isDenial = (reply: Reply): boolean =>
      /^"-(NOPERM|NOAUTH|ERR The user .* can't access)/.test(textOf(reply));
    return {
      commands: [command],
      feature: "users",
      check: (reply) => (isDenial(reply) || !this.#isSignedIn ? null : "expected a denial"),
    };
  }
}
