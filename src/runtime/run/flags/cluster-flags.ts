/**
 * Reconciles a process's flags for the cluster's options with its cluster. A founder stores them, and any other start is refused if they
 * conflict. The flags never act by themselves in a cluster that owns its options, so a refusal only tells the operator of a mistake.
 * @see docs/decisions/0052-settings-in-the-map.md
 */

import type { ClusterNode } from "../../../control/node/cluster-node.ts";
import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { BACKUPS_EXPECTED } from "../../../fleet/cluster/settings/backups-expected.ts";
import {
  BACKUP_LOCATION,
  BACKUP_TO,
  encryptionChange,
  OWN_OPTIONS,
  optionsIn,
  ownsOptions,
} from "../../../fleet/cluster/settings/cluster-options.ts";
import { POLICY, PRESET, type Preset, presetIn } from "../../../fleet/cluster/settings/preset.ts";
import { isRestoring } from "../../../fleet/cluster/settings/restore-state.ts";
import {
  NO_SHARED_SETTINGS,
  type SettingChange,
  type SharedSettings,
} from "../../../fleet/cluster/settings/shared-settings.ts";
import type { Address } from "../../../foundation/base/address.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { optionText, STORED_OPTIONS } from "../../../foundation/config/stored-options.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import { defineQuery, noResponse } from "../../../network/transport/call.ts";
import { founderSetting, policyOfPreset } from "../node-preset.ts";
import { type GivenFlag, isClusterOption } from "./flag-overrides.ts";

/** A node that gives its cluster a location for backups waits this long for that before it opens, since it may lack a majority. */
const LOCATION_WAIT_MS = 2_000;

type Config = ReadonlyMap<string, string>;

/** Asks a node for the settings of its cluster's options. It responds with null unless it has a cluster that owns them. */
const OPTIONS = defineQuery("node.cluster-options", {
  since: SINCE.clusterOptions,
  timeoutMs: 2_000,
  response: wire.nullable(
    wire.row({
      clusterId: wire.string,
      version: wire.natural,
      config: wire.list(wire.tuple(wire.string, wire.string)),
    }),
  ),
});

export class ClusterFlags {
  readonly #flags: ReadonlyMap<string, GivenFlag>;
  readonly #preset: Preset | null;
  /** The instance of the node that has last entered a cluster. */
  #entered: ClusterNode | null = null;
  /** The cluster that has last accepted the flags. Only a start is refused: a process that has been accepted never ends for its flags. */
  #acceptedBy: string | null = null;
  /** The founder's preset or eviction policy, until the cluster has it. It applies on this node meanwhile. */
  unstored: readonly [name: string, value: string] | null = null;

  constructor(flags: ReadonlyMap<string, GivenFlag>, preset: Preset | null) {
    this.#flags = new Map([...flags].filter(([name]) => isClusterOption(name)));
    this.#preset = preset;
  }

  /** Whether the cluster of `node` has accepted the flags. */
  isAccepted(node: ClusterNode): boolean {
    return this.#acceptedBy !== null && this.#acceptedBy === node.clusterId;
  }

  /** Lets a new instance of the node respond to others, and check a cluster before it joins. */
  listen(node: ClusterNode): void {
    node.calls.handle(OPTIONS, () => viewOf(node.control.map));
    if (this.#flags.size > 0 && this.#acceptedBy === null && !joinsSiblings(node))
      node.hooks.checkFlags = (address) => this.#checkBeforeJoining(node, address);
  }

  /** Call for each map that lists `node` and has the settings of any backup that it restores. */
  mapChanged(node: ClusterNode, map: ClusterMap): void {
    if (node === this.#entered) return;
    this.#entered = node;
    const founds = findMember(map, node.nodeId)?.joinedAtVersion === 1 && !(node.isBack && ownsOptions(map));
    this.unstored = founds ? this.#founderSetting(map.shared?.config ?? new Map()) : null;
    this.#enter(node, map, founds).catch((error: unknown) =>
      node.hooks.onRefused(
        error instanceof CremaError
          ? error
          : new CremaError("CREMA_INTERNAL", String(error), { cause: error }),
      ),
    );
  }

  async #checkBeforeJoining(node: ClusterNode, address: Address): Promise<void> {
    const view = await node.calls.call(address, OPTIONS, null).catch((error: unknown) => {
      // A node of the previous release is in no cluster that owns its options.
      if (error instanceof CremaError && error.code === "CREMA_PROTOCOL") return null;
      throw error;
    });
    if (view === null) return;
    const refusal = flagConflict(this.#flags, new Map(view.config));
    if (refusal === null) return;
    if (!node.lifecycle.isEnding) node.hooks.onRefused(refusal);
    throw refusal;
  }

  async #enter(node: ClusterNode, map: ClusterMap, founds: boolean): Promise<void> {
    const { clock, control, lifecycle } = node;
    // The node is still handling the map, and may not have started its system group.
    const started = sleep(clock, 0);
    if (map.clusterVersion < SINCE.clusterOptions) {
      this.#acceptedBy = map.clusterId;
      await started;
      if (founds) await store(node, ({ config }) => changesOf([this.#founderSetting(config)]));
      return this.#expectBackups(node);
    }
    await started;
    const restores = founds && isRestoring(map);
    const hasFounder = (): boolean =>
      control.map?.members.some(({ joinedAtVersion, state }) => joinedAtVersion === 1 && state !== "dead") ===
      true;
    if (!founds)
      await node.waitFor(() => ownsOptions(control.map) || !hasFounder() || lifecycle.isClosed, Infinity);
    if (founds || !ownsOptions(control.map))
      await store(node, (settings) => this.#foundingChanges(node, settings, restores));
    if (lifecycle.isClosed) return;
    if (this.#acceptedBy === map.clusterId || joinsSiblings(node)) {
      this.#acceptedBy = map.clusterId;
      return this.#expectBackups(node);
    }
    if (this.#acceptedBy === null) await this.#check(node, restores);
    const stored = store(node, ({ config }) => this.#backupChanges(node, config));
    const lacksLocation = (): boolean => this.#flags.has(BACKUP_TO) && node.options.backupTo === "";
    await Promise.race([
      stored,
      node.waitFor(() => !lacksLocation() || lifecycle.isClosed, LOCATION_WAIT_MS),
    ]);
    this.#acceptedBy = map.clusterId;
    await stored;
    await this.#expectBackups(node);
  }

  /** Throws if the flags conflict with the newest settings that a member has. Those on this node's disk may be outdated. */
  async #check(node: ClusterNode, restores: boolean): Promise<void> {
    // The preset and the eviction policy of a backup override those of the founder.
    const flags = new Map([...this.#flags].filter(([name]) => !restores || STORED_OPTIONS.has(name)));
    let newest = viewOf(node.control.map);
    if (newest === null || flagConflict(flags, new Map(newest.config)) === null) return;
    const others = (node.control.map?.members ?? []).filter(({ nodeId }) => nodeId !== node.nodeId);
    const ask = ({ address }: { readonly address: Address }) =>
      node.calls.call(address, OPTIONS, null).catch(noResponse);
    for (const view of await Promise.all(others.map(ask)))
      if (view?.clusterId === newest.clusterId && view.version > newest.version) newest = view;
    const refusal = flagConflict(flags, new Map(newest.config));
    if (refusal !== null) throw refusal;
  }

  #founderSetting(config: Config): readonly [name: string, value: string] | null {
    return founderSetting(this.#preset, this.#flags.get(POLICY)?.value, config);
  }

  /** Returns the founder's options that the cluster lacks. With `restores`, they also replace those of its backup. */
  #foundingChanges(
    node: ClusterNode,
    { config }: SharedSettings,
    restores: boolean,
  ): readonly SettingChange[] {
    const own = [...this.#flags]
      .filter(([name]) => STORED_OPTIONS.has(name) && !BACKUP_LOCATION.includes(name))
      .filter(([name]) => restores || !config.has(name))
      .map(([name, { value }]) => [name, value] as const);
    const backups = this.#backupChanges(node, config);
    return [
      ...backups,
      ...changesOf([
        ...own,
        this.#founderSetting(config),
        backups.length > 0 ? [BACKUPS_EXPECTED, "yes"] : null,
      ]),
      OWN_OPTIONS,
    ];
  }

  /** Returns the changes that give this node's backup flags to a cluster without a location. */
  #backupChanges({ options }: ClusterNode, config: Config): readonly SettingChange[] {
    if (!this.#flags.has(BACKUP_TO) || config.has(BACKUP_TO)) return [];
    const changes = [...STORED_OPTIONS.keys()]
      .filter((name) => BACKUP_LOCATION.includes(name) || (isBackupSetting(name) && this.#flags.has(name)))
      .map((name) => ({ kind: "config", name, value: this.#flags.get(name)?.value ?? null }) as const);
    return [...changes, encryptionChange(options.backupKeyFile !== null)];
  }

  /**
   * Records that the cluster relies on backups, once it has one. A store in memory would otherwise refuse writes because one node has
   * started with a location that does not work.
   */
  async #expectBackups(node: ClusterNode): Promise<void> {
    const { automaticBackups, clock, control, lifecycle, options } = node;
    const isRecorded = (): boolean => control.map?.shared?.config.has(BACKUPS_EXPECTED) === true;
    while (this.#flags.has(BACKUP_TO) && options.backupTo !== "" && !isRecorded() && !lifecycle.isClosed) {
      if (automaticBackups.lastStatus?.ageMs == null) await sleep(clock, RETRY_MS.map);
      else await store(node, () => changesOf([isRecorded() ? null : [BACKUPS_EXPECTED, "yes"]]));
    }
  }
}

/** Returns the error for the `flags` that conflict with the settings `config` of a cluster that owns its options, or null. */
export function flagConflict(flags: ReadonlyMap<string, GivenFlag>, config: Config): CremaError | null {
  const preset = presetIn(config);
  const options = optionsIn(config);
  const inForce = new Map([
    ...[...STORED_OPTIONS].map(([setting, name]) => [setting, optionText(name, options[name])] as const),
    // In a cluster without a preset, that flag only gives its node a memory limit.
    [PRESET, preset?.name],
    [POLICY, config.get(POLICY) ?? policyOfPreset(preset)],
  ]);
  const addsBackups = flags.has(BACKUP_TO) && !config.has(BACKUP_TO);
  const conflicts = [...flags].flatMap(([name, { text, value }]) => {
    const present = inForce.get(name);
    if (present === undefined || present === value || (addsBackups && isBackupSetting(name))) return [];
    const command = BACKUP_LOCATION.includes(name) ? `unset ${BACKUP_TO}` : `set ${name} ${value || '""'}`;
    return (
      `${text} conflicts with the cluster, whose setting ${name} is ${present || "empty"}: start without that flag (option) to ` +
      `inherit the setting, or first change it for all nodes with 'crema config ${command}'`
    );
  });
  return conflicts.length === 0 ? null : new CremaError("CREMA_CLUSTER_MISMATCH", conflicts.join(". "));
}

function isBackupSetting(name: string): boolean {
  return name.startsWith("backup-");
}

/** A further or restarted worker has the flags of a machine that is already a member. */
function joinsSiblings({ worker }: ClusterNode): boolean {
  return worker?.joinsSiblings === true;
}

function viewOf(map: ClusterMap | null) {
  if (map?.shared === undefined || !ownsOptions(map)) return null;
  const { version, config } = map.shared;
  return {
    clusterId: map.clusterId as string,
    version,
    config: [...config].filter(([name]) => isClusterOption(name)) as readonly (readonly [string, string])[],
  };
}

function changesOf(
  settings: readonly (readonly [name: string, value: string] | null)[],
): readonly SettingChange[] {
  return settings.flatMap((each) => (each === null ? [] : { kind: "config", name: each[0], value: each[1] }));
}

/** Commits the changes that `compute` returns, and retries until that has succeeded or `node` has closed. */
async function store(
  node: ClusterNode,
  compute: (settings: SharedSettings) => readonly SettingChange[],
): Promise<void> {
  const { clock, control, lifecycle, options } = node;
  while (!lifecycle.isClosed && compute(control.map?.shared ?? NO_SHARED_SETTINGS).length > 0) {
    try {
      await control.settings.change(compute, options.requestTimeoutMs);
      return;
    } catch (error) {
      if (lifecycle.isClosed) return;
      if (!(error instanceof CremaError)) throw error;
      node.log(
        "info",
        `the flags of this node are not yet stored in the cluster, retrying: ${error.message}`,
      );
      await sleep(clock, RETRY_MS.map);
    }
  }
}
