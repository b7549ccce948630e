/**
 * Keeps this process's users and configuration equal to the cluster's, over all instances of its node, and changes the cluster's.
 * They are applied in the turn in which the map arrives, so a node never serves data without them.
 */
// @public

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { HIDDEN_USER, type OwnSettings } from "../../control/status/setting-differences.ts";
import { changedRules, DELETED, deletionOf, hasAdministrator } from "../../execution/access/cluster-users.ts";
import { hashPassword } from "../../execution/access/passwords.ts";
import { DEFAULT_USER } from "../../execution/access/user.ts";
import type { Users } from "../../execution/access/users.ts";
import { BACKUPS_EXPECTED } from "../../fleet/cluster/settings/backups-expected.ts";
import { ownsOptions } from "../../fleet/cluster/settings/cluster-options.ts";
import { durabilityOf } from "../../fleet/cluster/settings/durability.ts";
import { POLICY, PRESET, presetIn } from "../../fleet/cluster/settings/preset.ts";
import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import { awaitsRestoredSettings, RESTORING } from "../../fleet/cluster/settings/restore-state.ts";
import { restoredShardLimits } from "../../fleet/cluster/settings/shard-mode.ts";
import {
  NO_SHARED_SETTINGS,
  type SettingChange,
  type SharedSettings,
} from "../../fleet/cluster/settings/shared-settings.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ClusterId, NodeId } from "../../foundation/base/ids.ts";
import { storeNeedsDisk } from "../../foundation/config/presets.ts";
import { STORED_OPTIONS } from "../../foundation/config/stored-options.ts";
import {
  BY_PROGRAM,
  type ClusterUser,
  type ConfigValue,
  type SettingsApi,
  type SettingsChange,
  type UserDeletion,
} from "../../requests/contracts/settings-api.ts";
import type { RuntimeConfig } from "../../servers/admin/admin-api.ts";
import { DEFAULT_RESP_LIMITS } from "../../servers/redis/resp-options.ts";
import { ServerSettings, type SettingOwners, unusedOwners } from "../../servers/redis/server-settings.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { RestoredSettings, SettingsRestoreOptions } from "../../streams/backup/backup-api.ts";
import { ClusterConfig } from "./cluster-config.ts";
import { clusterUserDefinitions } from "./cluster-user-definitions.ts";
import { ClusterFlags } from "./flags/cluster-flags.ts";
import { isFlagInUse } from "./flags/flag-adoption.ts";
import type { GivenFlag } from "./flags/flag-overrides.ts";
import type { NodeLog } from "./node-log.ts";
import type { NodePreset } from "./node-preset.ts";
import type { OrderLog } from "./order-log.ts";

/** The parameters that have an effect without a Redis port. */
const NODE_PARAMETERS: readonly string[] = [
  "max-entries",
  "maxmemory",
  "maxmemory-policy",
  "notify-keyspace-events",
  "slowlog-log-slower-than",
  "slowlog-max-len",
];

/** These parameters depend on the size of a machine, so `CONFIG SET` changes them on its node only. */
const MACHINE_LIMITS: readonly string[] = ["max-entries", "maxclients", "maxmemory"];

/** The maximum wait for the cluster's settings. Joining takes milliseconds, but a node without a cluster must answer its operator. */
const HOLD_MS = 2_000;

export interface ClusterSettingsDeps {
  readonly current: () => ClusterNode;
  readonly tuning: RuntimeConfig;
  readonly keyspaceEvents: SettingOwners["keyspaceEvents"];
  readonly slowLog: SettingOwners["slowLog"];
  /** The flags that the node was started with, by parameter. Absent: the node keeps its own options, and gives none to its cluster. */
  readonly flags?: ReadonlyMap<string, GivenFlag>;
  /** The node's own preset. By default it has none, and the cluster's preset sets no memory limit. */
  readonly preset?: NodePreset;
  readonly orders: OrderLog;
  readonly log: NodeLog;
}

export class ClusterSettings implements SettingsApi {
  readonly sharesUsers = true;
  /** Resolves when the node has the cluster's settings, or has waited {@link HOLD_MS} for a cluster or its backup. */
  readonly known: Promise<void>;
  readonly flags: ClusterFlags;
  #becomeKnown = (): void => {};
  readonly #deps: ClusterSettingsDeps;
  #config: ClusterConfig;
  #hasRedisServer = false;
  /** The users of this process, or null if no port checks users. */
  #users: Users | null = null;
  /** The settings in effect, or null before the node has joined. */
  #applied: SharedSettings | null = null;
  /** The cluster that the applied settings belong to. */
  #clusterId: ClusterId | null = null;
  /** The rules that this node has proposed for the default user, until the next change of users arrives. */
  #proposedDefault: string | null = null;

  constructor(deps: ClusterSettingsDeps) {
    const { tuning, keyspaceEvents, slowLog, flags, log } = deps;
    const owners = { ...unusedOwners(), tuning, keyspaceEvents, slowLog };
    this.#deps = deps;
    this.flags = new ClusterFlags(flags ?? new Map(), deps.preset?.own ?? null);
    this.known = new Promise((resolve) => {
      this.#becomeKnown = resolve;
    });
    this.#config = new ClusterConfig(
      new ServerSettings({ durable: false }, DEFAULT_RESP_LIMITS.clientsMax, undefined, owners),
      log,
      flags,
      deps.preset,
    );
  }

  /** Connects the users and Redis settings of this process. Only a promoted node has its map already. */
  attach(users: Users | null, redisSettings: ServerSettings | null): void {
    this.#users = users;
    if (users !== null) users.confirmation = () => this.#deps.current().control.confirmation;
    if (this.#applied !== null) {
      this.#applyUsers(this.#applied, null);
      this.#confirmUsers(this.#applied);
    }
    this.#hasRedisServer = redisSettings !== null;
    if (redisSettings !== null)
      this.#config = new ClusterConfig(redisSettings, this.#deps.log, this.#deps.flags, this.#deps.preset);
  }

  /**
   * Call when the node starts. Applies the node's own preset, and returns a function that ends the wait for {@link known}, for a node
   * that closes.
   */
  start(): () => void {
    if (this.#applied === null) this.#config.apply(null, this.#deps.current().options.keyHash);
    const timer = this.#deps.current().clock.setTimer(HOLD_MS, this.#becomeKnown);
    return () => {
      timer.cancel();
      this.#becomeKnown();
    };
  }

  /** Applies the map's settings. A map that does not list this node has none, so a removed node keeps its current ones. */
  mapChanged(): void {
    const { map, isListed } = this.#deps.current().control;
    if (map === null || !isListed) return;
    const { shared = NO_SHARED_SETTINGS } = map;
    if (awaitsRestoredSettings(shared)) return;
    const before = map.clusterId === this.#clusterId ? this.#applied : null;
    this.#clusterId = map.clusterId;
    this.#applied = shared;
    const { flags } = this;
    const hasFlags = this.#deps.flags !== undefined;
    if (ownsOptions(map) || map.clusterVersion < SINCE.clusterOptions || !hasFlags) this.#becomeKnown();
    if (hasFlags) flags.mapChanged(this.#deps.current(), map);
    if (flags.unstored !== null && shared.config.has(flags.unstored[0])) flags.unstored = null;
    const config = flags.unstored === null ? shared.config : new Map([flags.unstored, ...shared.config]);
    this.#config.apply(config, map.keyHash ?? "xxhash64", ownsOptions(map));
    if (before === null || !sameEntries(before.user, shared.user)) this.#applyUsers(shared, before);
    this.#confirmUsers(shared);
  }

  #applyUsers(shared: SharedSettings, before: SharedSettings | null): void {
    const users = this.#users;
    if (users === null) return;
    const isOwn = shared.user.get(DEFAULT_USER) === this.#proposedDefault;
    this.#proposedDefault = null;
    users.setClusterUsers(
      clusterUserDefinitions(users, shared.user, before?.user ?? null, this.#deps.log),
      before === null ? "new-cluster" : isOwn ? "own-change" : "other-change",
    );
  }

  /** Has the map confirmed regularly while the cluster has users and a port checks them. */
  #confirmUsers(shared: SharedSettings): void {
    const users = this.#users;
    const onLapse = (): void => {
      this.#deps.log("warn", "the cluster's users are refused until this node reaches a majority again");
      users?.announceSuspension();
    };
    const isNeeded = users !== null && shared.user.size > 0;
    this.#deps.current().control.confirmation.maintain(isNeeded ? onLapse : null);
  }

  /** Whether a client without a password lacks any right. A process without users assumes that if the cluster defines the default user. */
  get restrictsAnonymous(): boolean {
    if (this.#users === null) return this.#applied?.user.has(DEFAULT_USER) === true;
    const { isOpen, isUnrestricted } = this.#users.defaultUser;
    return !isOpen || !isUnrestricted;
  }

  /** Whether the memory limit in force is the one that a preset has derived. */
  get hasDerivedLimit(): boolean {
    return (
      this.#config.preset !== null && this.#deps.tuning.maxMemoryBytes === this.#deps.preset?.memoryBytes
    );
  }

  /** Describes the risk if this node holds data only in memory, although the cluster keeps its data on disk or is a `store` without backups. */
  get storeRisk(): string | null {
    const { control, durable, options } = this.#deps.current();
    if (durable || options.weight === 0) return null;
    const durability = durabilityOf(control.map);
    if (durability === "disk")
      return "the cluster keeps its data on disk, but this node holds its replicas in memory until it is restarted";
    const hasBackups = this.#applied?.config.get(BACKUPS_EXPECTED) === "yes";
    return durability === null &&
      !hasBackups &&
      storeNeedsDisk({ ...options, preset: this.#config.preset ?? "none" })
      ? "the preset is store, but without --data-dir or --backup-to the data exists only in memory"
      : null;
  }

  /** Returns the settings that members compare. A memory limit that a preset has derived is meant to differ. */
  own(): OwnSettings {
    const users = this.#users;
    const { options } = this.#deps.current();
    return {
      values: this.config()
        .filter(({ name }) =>
          STORED_OPTIONS.has(name)
            ? isFlagInUse(name, options)
            : this.#hasRedisServer || NODE_PARAMETERS.includes(name),
        )
        .filter(({ name, origin }) => name !== "maxmemory" || origin?.startsWith(PRESET) !== true)
        .map(({ name, value }) => [name, value]),
      localUsers:
        users?.local.map((user) => [
          user.name,
          users.isClusterUser(user.name) ? HIDDEN_USER : hashPassword(String(user)),
        ]) ?? null,
    };
  }

  sharesParameter(name: string): boolean {
    return !MACHINE_LIMITS.includes(name);
  }

  users(): readonly ClusterUser[] {
    const users = [...(this.#applied?.user ?? [])].flatMap(([name, rules]) =>
      rules === DELETED ? [] : { name, rules },
    );
    return users.sort((left, right) => (left.name < right.name ? -1 : 1));
  }

  config(): readonly ConfigValue[] {
    return this.#config.list();
  }

  /** Returns one sentence for each flag of this node that is not in force. */
  overrides(): readonly string[] {
    return this.#config.overrides();
  }

  async setUser(name: string, rules: readonly string[], by: string): Promise<SettingsChange> {
    const unconfirmed = await this.#changeUsers(
      by,
      `set cluster user ${JSON.stringify(textFromBinary(name))}`,
      (users, { user }) => [{ kind: "user", name, value: changedRules(users, user, name, rules) }],
    );
    return { unconfirmed };
  }

  async deleteUsers(names: readonly string[], by: string): Promise<UserDeletion> {
    const { settings, control } = this.#deps.current();
    const reports = await settings.gather();
    // A member that does not respond may have any of these users.
    const isComplete = control.map?.members.every(({ nodeId }) => reports.has(nodeId)) === true;
    const local = new Set([
      ...[...reports.values()].flatMap(({ localUsers }) => localUsers?.map(([name]) => name) ?? []),
      ...(isComplete ? [] : [...names, ...(this.#applied?.user.keys() ?? [])]),
    ]);
    let deleted: readonly string[] = [];
    const unconfirmed = await this.#changeUsers(
      by,
      `delete cluster users ${JSON.stringify(names.map(textFromBinary))}`,
      (_, { user }) => {
        const deletion = deletionOf(user, local, names);
        deleted = deletion.deleted;
        return [...deletion.changes].map(([name, value]) => ({ kind: "user", name, value }));
      },
    );
    const withUsers = [...reports].flatMap(([node, { localUsers }]) => (localUsers === null ? [] : node));
    return { unconfirmed, deleted, stillLocalOn: names.includes(DEFAULT_USER) ? withUsers : [] };
  }

  async setConfig(values: ReadonlyMap<string, string | null>, by: string): Promise<SettingsChange> {
    const changes = [...values].map((given): SettingChange => {
      const [name, value] = this.#config.normalize(...given);
      return { kind: "config", name, value };
    });
    const text = changes.map(({ name, value }) => (value === null ? `unset ${name}` : `${name}=${value}`));
    const unconfirmed = await this.#change(by, `change cluster settings: ${text.join(", ")}`, () => changes);
    await this.#deps.tuning.limitKnown;
    return { unconfirmed };
  }

  /** Adds the users and configuration values of a backup in one change. A deleted user stays deleted, and a store never becomes a cache. */
  async restore(
    entries: readonly SettingChange[],
    { overwrites, keptUser }: SettingsRestoreOptions,
    by: string,
  ): Promise<RestoredSettings> {
    const isKept = ({ kind, name }: SettingChange): boolean => kind === "user" && name === keptUser;
    let different: readonly SettingChange[] = [];
    let existing = NO_SHARED_SETTINGS.user;
    await this.#changeUsers(by, "restore cluster users and settings", (_, settings) => {
      existing = settings.user;
      different = entries.filter(({ kind, name, value }) => {
        const present = settings[kind].get(name);
        if (kind === "user" && present !== undefined && [present, value].includes(DELETED)) return false;
        // The options of a running cluster stay. Another cluster's idle time, for example, would delete its keys.
        if (kind === "config" && STORED_OPTIONS.has(name) && name !== READ_LEASES) return false;
        if (kind === "config" && name === PRESET && present !== undefined) return false;
        if (kind === "config" && name === POLICY && presetIn(settings.config)?.name === "store") return false;
        return (
          (kind === "user" || kind === "config") && present !== value && (overwrites || present === undefined)
        );
      });
      return [
        ...different.filter((entry) => !isKept(entry)),
        ...restoredShardLimits({ shared: settings }, entries),
      ];
    });
    const isUser = ({ kind, value }: SettingChange): boolean => kind === "user" && value !== DELETED;
    const names = different.filter((each) => isUser(each) && !isKept(each)).map(({ name }) => name);
    const deleted = entries.filter((each) => isUser(each) && existing.get(each.name) === DELETED);
    const kept = different.find(isKept);
    return {
      users: names.length,
      createdUsers: names.filter((name) => !existing.has(name)).map(textFromBinary),
      replacedUsers: names.filter((name) => existing.has(name)).map(textFromBinary),
      deletedUsers: deleted.map(({ name }) => textFromBinary(name)),
      settings: different.filter(({ kind }) => kind === "config").length,
      keptUser: kept === undefined ? null : textFromBinary(kept.name),
    };
  }

  async #changeUsers(
    by: string,
    order: string,
    compute: (users: Users, settings: SharedSettings) => readonly SettingChange[],
  ): Promise<readonly NodeId[]> {
    const users = this.#users ?? (await import("./access.ts")).unconfiguredUsers();
    return this.#change(by, order, (settings) => {
      const changes = compute(users, settings);
      const changed = new Map(
        changes.filter(({ kind }) => kind === "user").map(({ name, value }) => [name, value]),
      );
      if (by !== BY_PROGRAM && !hasAdministrator(users, changed))
        throw new RangeError(
          "no user could manage users after this change: first create one with a password and +acl|setuser",
        );
      this.#proposedDefault = changed.get(DEFAULT_USER) ?? this.#proposedDefault;
      return changes;
    });
  }

  #change(
    by: string,
    order: string,
    compute: (settings: SharedSettings) => readonly SettingChange[],
  ): Promise<readonly NodeId[]> {
    const { control, options } = this.#deps.current();
    return this.#deps.orders.follow(by, order, () =>
      control.settings.change((settings) => {
        // The backup's users decide who may make this change, and the restore would keep its result.
        if (awaitsRestoredSettings(settings))
          throw new CremaError("CREMA_NOT_READY", RESTORING, { retryable: true });
        return compute(settings);
      }, options.requestTimeoutMs),
    );
  }
}

function sameEntries(left: ReadonlyMap<string, string>, right: ReadonlyMap<string, string>): boolean {
  return left.size === right.size && [...left].every(([name, value]) => right.get(name) === value);
}
