/** The cluster's users and configuration, as a program that embeds a node manages them. */

import { recordEntries } from "../../foundation/base/arguments.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import type { PlacementApi } from "../../requests/contracts/placement-api.ts";
import type {
  ClusterUser,
  ConfigValue,
  SettingsApi,
  SettingsChange,
  UserDeletion,
} from "../../requests/contracts/settings-api.ts";
import { BY_PROGRAM } from "../../requests/contracts/settings-api.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";

/**
 * The users that belong to the cluster. Every member has them, and they hide local users of the same name. Changes reject with
 * `RangeError` for invalid rules, and CREMA_NO_LEADER or CREMA_TIMEOUT.
 */
export class ClusterUsers {
  readonly #settings: SettingsApi;

  /** @internal */
  constructor(settings: SettingsApi) {
    this.#settings = settings;
  }

  /** Returns the users as this node has them, ordered by name. */
  list(): readonly ClusterUser[] {
    return this.#settings
      .users()
      .map(({ name, rules }) => ({ name: textFromBinary(name), rules: textFromBinary(rules) }));
  }

  /** Creates a user, or applies `rules` to an existing one, as `ACL SETUSER` does. Resolves when all reachable members have the result. */
  async set(name: string, rules: readonly string[]): Promise<SettingsChange> {
    if (!Array.isArray(rules)) throw new TypeError("rules must be an array of strings");
    return this.#settings.setUser(
      binary("name", name),
      rules.map((rule) => binary("a rule", rule)),
      BY_PROGRAM,
    );
  }

  /** Deletes a user and closes its connections. */
  async delete(name: string): Promise<UserDeletion> {
    const deletion = await this.#settings.deleteUsers([binary("name", name)], BY_PROGRAM);
    return { ...deletion, deleted: deletion.deleted.map(textFromBinary) };
  }
}

limitArguments(ClusterUsers.prototype, {
  sync: { list: 0 },
  async: { delete: 1, set: 2 },
});

/** The configuration values that belong to the cluster, under the names of `CONFIG SET`. Changes reject as those of {@link ClusterUsers}. */
export class ClusterConfiguration {
  readonly #settings: SettingsApi;

  /** @internal */
  constructor(settings: SettingsApi) {
    this.#settings = settings;
  }

  /** Returns all parameters, ordered by name. */
  list(): readonly ConfigValue[] {
    return this.#settings.config();
  }

  /** Sets all of `values` or none. They override each node's options; null removes the cluster's value. */
  async set(values: Readonly<Record<string, string | number | null>>): Promise<SettingsChange> {
    const texts = recordEntries("values", values).map(
      ([name, value]) => [name, value === null ? null : String(value)] as const,
    );
    return this.#settings.setConfig(new Map(texts), BY_PROGRAM);
  }
}

limitArguments(ClusterConfiguration.prototype, { sync: { list: 0 }, async: { set: 1 } });

/**
 * The cluster's placement rules. A rule such as `bull:*:` keeps all keys with the same matching prefix on one shard. Changes reject with
 * `RangeError` for an invalid pattern, and with CREMA_PLACEMENT_REFUSED while a key exists that would have to change shards.
 */
export class PlacementRules {
  readonly #placement: PlacementApi;

  /** @internal */
  constructor(placement: PlacementApi) {
    this.#placement = placement;
  }

  /** Returns the patterns as this node has them, sorted. */
  list(): readonly string[] {
    return this.#placement.list();
  }

  /** Adds a rule. Does nothing if the cluster has it. */
  async add(pattern: string): Promise<SettingsChange> {
    return this.#placement.change("add", binary("pattern", pattern), BY_PROGRAM);
  }

  /** Removes a rule. Rejects with `RangeError` if the cluster does not have it. */
  async remove(pattern: string): Promise<SettingsChange> {
    return this.#placement.change("remove", binary("pattern", pattern), BY_PROGRAM);
  }
}

limitArguments(PlacementRules.prototype, { sync: { list: 0 }, async: { add: 1, remove: 1 } });

function binary(what: string, text: unknown): string {
  if (typeof text !== "string") throw new TypeError(`${what} must be a string`);
  return binaryFromText(text);
}
