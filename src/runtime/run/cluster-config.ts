/**
 * Applies the cluster's configuration values to this node, and validates new ones. The parameters are those of `CONFIG SET`. A value of
 * the cluster overrides a flag of the node, a flag overrides the preset, and the preset overrides the default. The options whose scope is
 * `cluster` come from the cluster alone.
 */

import { BACKUPS_EXPECTED } from "../../fleet/cluster/settings/backups-expected.ts";
import { BACKUP_LOCATION, BACKUP_TO, optionsIn } from "../../fleet/cluster/settings/cluster-options.ts";
import { DURABILITIES, DURABILITY } from "../../fleet/cluster/settings/durability.ts";
import { POLICY, PRESET, type Preset, presetIn } from "../../fleet/cluster/settings/preset.ts";
import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import {
  parseScriptSteps,
  SCRIPT_STEPS,
  SCRIPT_STEPS_RANGE,
} from "../../fleet/cluster/settings/script-steps.ts";
import { SCRIPT_STEPS_DEFAULT } from "../../foundation/base/limits.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import { isPresetName, type PresetName } from "../../foundation/config/presets.ts";
import { optionText, optionValue, STORED_OPTIONS } from "../../foundation/config/stored-options.ts";
import type { ConfigValue } from "../../requests/contracts/settings-api.ts";
import { currentName } from "../../servers/redis/encoding-settings.ts";
import type { ServerSettings } from "../../servers/redis/server-settings.ts";
import { type GivenFlag, isClusterOption, markOverrides, overrideTexts } from "./flags/flag-overrides.ts";
import type { NodeLog } from "./node-log.ts";
import { defaultClusterEnabled, type NodePreset, policyOfPreset } from "./node-preset.ts";

const CACHE_WITHOUT_EVICTION =
  "--preset cache evicts nothing, because the cluster has no preset. 'crema config set preset cache' changes that";

interface ClusterParameter {
  readonly defaultValue: string;
  /** Returns the value as it is stored, or null if `text` is invalid. */
  parse(text: string): string | null;
  readonly expected: string;
}

const SWITCH: ClusterParameter = {
  defaultValue: "no",
  parse: (text) => (/^(?:yes|no)$/i.test(text) ? text.toLowerCase() : null),
  expected: "'yes' or 'no'",
};

/** Parameters that can be changed only in the cluster. */
const CLUSTER_PARAMETERS = new Map<string, ClusterParameter>([
  [BACKUPS_EXPECTED, SWITCH],
  [
    DURABILITY,
    {
      defaultValue: "memory",
      parse: (text) => DURABILITIES.find((each) => each === text) ?? null,
      expected: "'disk' or 'memory'",
    },
  ],
  [
    PRESET,
    {
      defaultValue: "none",
      parse: (text) => (isPresetName(text) ? text : null),
      expected: "'cache' or 'store'",
    },
  ],
  [
    SCRIPT_STEPS,
    {
      defaultValue: String(SCRIPT_STEPS_DEFAULT),
      parse: (text) => parseScriptSteps(text)?.toString() ?? null,
      expected: `between ${SCRIPT_STEPS_RANGE.min} and ${SCRIPT_STEPS_RANGE.max} inclusive`,
    },
  ],
]);

export class ClusterConfig {
  readonly #settings: ServerSettings;
  readonly #log: NodeLog;
  #values: ReadonlyMap<string, string> = new Map();
  readonly #nodePreset: NodePreset;
  /** The preset in force: the cluster's, or else the node's own. */
  #preset: Preset | null = null;
  #ofPreset: ReadonlyMap<string, string> = new Map();
  /** The values that were last applied: those of the cluster, over those of the preset. */
  #applied: ReadonlyMap<string, string> = new Map();
  /** The node's own value of each parameter that the cluster or a preset has overridden. */
  readonly #own = new Map<string, string>();
  readonly #flags: ReadonlyMap<string, GivenFlag>;
  #loggedOverrides: readonly string[] = [];
  #hasCluster = false;
  /** Whether the cluster has taken its options over from the flags of its nodes. */
  #ownsOptions = false;

  constructor(
    settings: ServerSettings,
    log: NodeLog,
    flags: ReadonlyMap<string, GivenFlag> = new Map(),
    preset: NodePreset = { own: null, memoryBytes: 0 },
  ) {
    this.#nodePreset = preset;
    this.#flags = flags;
    // The delay lets all parameters of one change take effect first.
    if (flags.size > 0) settings.onChange = () => queueMicrotask(() => this.#logOverrides());
    this.#settings = settings;
    this.#log = log;
  }

  /** The name of the preset in force. */
  get preset(): PresetName | null {
    return this.#preset?.name ?? null;
  }

  list(): readonly ConfigValue[] {
    const options = this.#storedOptions();
    const currentValue = (name: string): string =>
      options.get(name) ??
      this.#settings.get(name) ??
      this.#applied.get(name) ??
      this.#flags.get(name)?.value ??
      CLUSTER_PARAMETERS.get(name)?.defaultValue ??
      "";
    const values = [...this.#settings.changeableNames, ...CLUSTER_PARAMETERS.keys(), ...options.keys()]
      .sort()
      .map((name): ConfigValue => {
        const value = currentValue(name);
        const clusterValue = this.#values.get(name) ?? null;
        const origin = clusterValue === null ? this.#originOf(name, value) : undefined;
        return { name, value, clusterValue, ...(origin === undefined ? {} : { origin }) };
      });
    return markOverrides(values, this.#flags);
  }

  /** Returns the text of each stored option that is in force. A cluster of any version decides on read leases, if it has a value. */
  #storedOptions(): ReadonlyMap<string, string> {
    const ofCluster = optionsIn(this.#ownsOptions ? this.#applied : new Map());
    const own = (setting: string): string | undefined =>
      (setting === READ_LEASES ? this.#applied.get(setting) : undefined) ?? this.#flags.get(setting)?.value;
    return new Map(
      [...STORED_OPTIONS].map(([setting, name]) => [
        setting,
        (this.#ownsOptions ? undefined : own(setting)) ?? optionText(name, ofCluster[name]),
      ]),
    );
  }

  /** Names the flag or preset that a value comes from. Returns undefined for a default, and for a value of `CONFIG SET`. */
  #originOf(name: string, value: string): string | undefined {
    const flag = this.#flags.get(name);
    if (flag !== undefined && name !== POLICY) return flag.value === value ? flag.text : undefined;
    const isOfPreset = name === POLICY ? this.#values.has(PRESET) : this.#ofPreset.has(name);
    if (this.#preset === null || !isOfPreset || this.#applied.get(name) !== value) return undefined;
    return `preset ${this.#preset.name}${this.#preset.changes.has(name) ? ", as its founder changed it" : ""}`;
  }

  /** Returns one sentence for each flag of this node that is not in force. */
  overrides(): readonly string[] {
    if (!this.#hasCluster) return [];
    const ownPolicy = policyOfPreset(this.#nodePreset.own);
    const isUnasked = ![PRESET, POLICY].some((name) => this.#values.has(name)) && !this.#flags.has(POLICY);
    // A start with a location gives it to a cluster that has none.
    const addsBackups = (name: string): boolean => name.startsWith("backup-") && !this.#values.has(BACKUP_TO);
    const isBinding = (name: string): boolean => isClusterOption(name) && !addsBackups(name);
    return [
      ...overrideTexts(this.list(), this.#flags, isBinding),
      ...(isUnasked && ownPolicy !== policyOfPreset(null) ? [CACHE_WITHOUT_EVICTION] : []),
    ];
  }

  #logOverrides(): void {
    const overrides = this.overrides();
    for (const text of overrides) if (!this.#loggedOverrides.includes(text)) this.#log("warn", text);
    this.#loggedOverrides = overrides;
  }

  /**
   * Applies what has changed. A value that was set on this node alone therefore lasts until the cluster changes that parameter.
   * `config` is null while the node has no cluster.
   */
  apply(
    config: ReadonlyMap<string, string> | null,
    keyHash: NodeOptions["keyHash"],
    ownsOptions = false,
  ): void {
    this.#ownsOptions = ownsOptions;
    const before = this.#applied;
    const ofCluster = config ?? new Map<string, string>();
    const clusterPreset = presetIn(ofCluster);
    const preset = clusterPreset ?? this.#nodePreset.own;
    this.#hasCluster = config !== null;
    this.#preset = preset;
    this.#values = clusterPreset === null ? ofCluster : new Map([...ofCluster, [PRESET, clusterPreset.name]]);
    this.#ofPreset = new Map(
      preset === null ? [] : [["maxmemory", String(this.#nodePreset.memoryBytes)], ...preset.changes],
    );
    const defaults = new Map([["cluster-enabled", defaultClusterEnabled(keyHash)], ...this.#ofPreset]);
    const values = new Map([
      ...[...defaults].map(
        ([name, value]) =>
          [name, (isClusterOption(name) ? value : this.#flags.get(name)?.value) ?? value] as const,
      ),
      [POLICY, policyOfPreset(clusterPreset)],
      ...this.#values,
    ]);
    // Stored settings may have the class of key misses, which must not switch off the other classes.
    const events = values.get("notify-keyspace-events");
    if (events !== undefined) values.set("notify-keyspace-events", events.replace("m", ""));
    this.#applied = values;
    for (const name of new Set([...before.keys(), ...values.keys()])) {
      // A stored setting may belong to no parameter of this release.
      if (this.#settings.get(name) === undefined || before.get(name) === values.get(name)) continue;
      const own = this.#own.get(name) ?? this.#settings.get(name) ?? "";
      if (values.has(name)) this.#own.set(name, own);
      else this.#own.delete(name);
      const refusal = this.#settings.apply(new Map([[name, values.get(name) ?? own]]));
      if (refusal !== null)
        this.#log("warn", `cluster setting ${name} does not apply on this node: ${refusal}`);
    }
    if (this.#flags.size > 0) this.#logOverrides();
  }

  /** Returns the name and value as they are stored. Throws `RangeError` if either is invalid. */
  normalize(given: string, value: string | null): readonly [name: string, value: string | null] {
    const name = currentName(given);
    const option = STORED_OPTIONS.get(name);
    if (option !== undefined) {
      if (!this.#ownsOptions && name !== READ_LEASES)
        throw new RangeError(`${name} is each node's flag --${name} until 'crema upgrade' has run`);
      // A client must not be able to send the data, or requests, to a place of its choice.
      if (BACKUP_LOCATION.includes(name) && (value !== null || name !== BACKUP_TO))
        throw new RangeError(
          `${name} cannot be changed by a command: unset ${BACKUP_TO}, and start a node with the new flags`,
        );
      return [name, value === null ? null : optionText(option, optionValue(option, value))];
    }
    const parameter = CLUSTER_PARAMETERS.get(name);
    if (parameter !== undefined) {
      const parsed = value === null ? null : parameter.parse(value);
      if (value === null || parsed !== null) return [name, parsed];
      throw new RangeError(`invalid value for ${name}: argument must be ${parameter.expected}`);
    }
    if (!this.#settings.changeableNames.includes(name))
      throw new RangeError(
        `'${given}' is not a parameter that can be changed; 'crema config get' lists them`,
      );
    if (value === null) return [name, null];
    const refusal = this.#settings.refusalOf(name, value);
    if (refusal !== null) throw new RangeError(`invalid value for ${name}: ${refusal}`);
    return [name, this.#settings.normalize(name, value)];
  }
}
