/** Users and configuration values that belong to the cluster. Names and values are binary strings. */
import type { NodeId } from "../../foundation/base/ids.ts";

/** The origin of a change that the embedding program makes. */
export const BY_PROGRAM = "by the program";

/** The result of a committed change to the cluster's users or configuration. */
export interface SettingsChange {
  /** Members that did not confirm the change, such as unreachable ones. They use the previous state until they receive it. */
  readonly unconfirmed: readonly NodeId[];
}

/** The result of deleting cluster users. */
export interface UserDeletion extends SettingsChange {
  /** The requested names that existed in the cluster or in a member's ACL file. While a member is unreachable, any name may. */
  readonly deleted: readonly string[];
  /** The members whose own `default` user applies, if that name was requested. Any other user is deleted on all members. */
  readonly stillLocalOn: readonly NodeId[];
}

/** A user of the cluster. */
export interface ClusterUser {
  readonly name: string;
  /** The user's rules in the syntax of `ACL LIST`, with passwords as hashes. */
  readonly rules: string;
}

/** A configuration parameter that the cluster can hold. */
export interface ConfigValue {
  readonly name: string;
  /** The value in effect on the responding node. */
  readonly value: string;
  /** The cluster's value, or null if each node uses its own. */
  readonly clusterValue: string | null;
  /** The flag of the responding node (`--eviction lru`) or the preset (`preset cache`) that the value comes from, if any. */
  readonly origin?: string;
  /** The responding node's flag for this parameter, such as `--eviction none`, if that flag is not in force. */
  readonly overriddenFlag?: string;
}

/**
 * Manages the cluster's users and configuration. Invalid arguments reject with `RangeError`. `by` names the origin of a change for the log.
 * Unless that is the program itself, a change is refused if no user could manage users afterwards.
 * @see SettingsWriter.change for the other errors
 */
export interface SettingsApi {
  /** Whether `ACL SETUSER` and `ACL DELUSER` change the cluster. A read replica has only its own users. */
  readonly sharesUsers: boolean;
  /** Whether `CONFIG SET` of the parameter `name` changes the cluster. All do except the limits of one machine. */
  sharesParameter(name: string): boolean;
  users(): readonly ClusterUser[];
  setUser(name: string, rules: readonly string[], by: string): Promise<SettingsChange>;
  deleteUsers(names: readonly string[], by: string): Promise<UserDeletion>;
  config(): readonly ConfigValue[];
  /** Sets cluster-wide parameters. A null value removes the cluster's value, and each node returns to its own. */
  setConfig(values: ReadonlyMap<string, string | null>, by: string): Promise<SettingsChange>;
}
