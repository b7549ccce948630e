/** Applies the cluster's configuration values to this node, and validates new ones. The parameters are those of `CONFIG SET`. */

import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import {
  parseScriptSteps,
  SCRIPT_STEPS,
  SCRIPT_STEPS_RANGE,
} from "../../fleet/cluster/settings/script-steps.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { SCRIPT_STEPS_MAX } from "../../foundation/base/limits.ts";
import type { ConfigValue } from "../../requests/contracts/settings-api.ts";
import { currentName } from "../../servers/redis/encoding-settings.ts";
import type { ServerSettings } from "../../servers/redis/server-settings.ts";
import { type GivenFlag, markOverrides, overrideTexts } from "./flag-overrides.ts";
import type { NodeLog } from "./node-log.ts";

/** Exists only in the cluster. `yes` makes `ACL SETUSER`, `ACL DELUSER` and `CONFIG SET` change the cluster. */
export const SHARED_COMMANDS = "cluster-wide-commands";

/**
 * The parameters that one node cannot honour, with the cluster version from which `CONFIG SET` changes them in the cluster. The leader of
 * each shard evicts by its own policy, and a client in cluster mode connects to all nodes. Every other parameter concerns only the
 * replicas or the connections of one node.
 */
export const ALWAYS_SHARED: ReadonlyMap<string, number> = new Map([
  ["maxmemory-policy", SINCE.sharedSettings],
  ["cluster-enabled", SINCE.clusterEnabled],
]);

interface ClusterParameter {
  readonly defaultValue: string;
  /** The value as it is stored; null if `text` is invalid. */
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
  [SHARED_COMMANDS, SWITCH],
  [READ_LEASES, SWITCH],
  [
    SCRIPT_STEPS,
    {
      defaultValue: String(SCRIPT_STEPS_MAX),
      parse: (text) => parseScriptSteps(text)?.toString() ?? null,
      expected: `between ${SCRIPT_STEPS_RANGE.min} and ${SCRIPT_STEPS_RANGE.max} inclusive`,
    },
  ],
]);

export class ClusterConfig {
  readonly #settings: ServerSettings;
  readonly #log: NodeLog;
  #values: ReadonlyMap<string, string> = new Map();
  /** The node's own value of each parameter that the cluster has overridden. */
  readonly #own = new Map<string, string>();
  /** The values of {@link ALWAYS_SHARED} at the start. A transaction changes these on its node before the cluster has them. */
  readonly #initial: ReadonlyMap<string, string | undefined>;
  readonly #flags: ReadonlyMap<string, GivenFlag>;
  #loggedOverrides: readonly string[] = [];

  constructor(settings: ServerSettings, log: NodeLog, flags: ReadonlyMap<string, GivenFlag> = new Map()) {
    this.#flags = flags;
    this.#initial = new Map([...ALWAYS_SHARED.keys()].map((name) => [name, settings.get(name)]));
    // The delay lets all parameters of one change take effect first.
    if (flags.size > 0) settings.onChange = () => queueMicrotask(() => this.#logOverrides());
    this.#settings = settings;
    this.#log = log;
  }

  get sharesCommands(): boolean {
    return this.#values.get(SHARED_COMMANDS) === "yes";
  }

  list(): readonly ConfigValue[] {
    const currentValue = (name: string): string =>
      this.#settings.get(name) ??
      this.#values.get(name) ??
      this.#flags.get(name)?.value ??
      CLUSTER_PARAMETERS.get(name)?.defaultValue ??
      "";
    const values = [...this.#settings.changeableNames, ...CLUSTER_PARAMETERS.keys()]
      .sort()
      .map((name) => ({ name, value: currentValue(name), clusterValue: this.#values.get(name) ?? null }));
    return markOverrides(values, this.#flags);
  }

  /** One sentence for each flag of this node that is not in force. */
  overrides(): readonly string[] {
    return overrideTexts(this.list(), this.#flags);
  }

  #logOverrides(): void {
    const overrides = this.overrides();
    for (const text of overrides) if (!this.#loggedOverrides.includes(text)) this.#log("warn", text);
    this.#loggedOverrides = overrides;
  }

  /** Applies what has changed. A value that was set on this node alone therefore lasts until the cluster changes that parameter. */
  apply(values: ReadonlyMap<string, string>): void {
    const before = this.#values;
    this.#values = values;
    for (const name of new Set([...before.keys(), ...values.keys()])) {
      if (CLUSTER_PARAMETERS.has(name) || before.get(name) === values.get(name)) continue;
      const own = this.#initial.get(name) ?? this.#own.get(name) ?? this.#settings.get(name) ?? "";
      if (values.has(name)) this.#own.set(name, own);
      else this.#own.delete(name);
      const refusal = this.#settings.apply(new Map([[name, values.get(name) ?? own]]));
      if (refusal !== null)
        this.#log("warn", `cluster setting ${name} does not apply on this node: ${refusal}`);
    }
    if (before.get(READ_LEASES) !== values.get(READ_LEASES)) this.#logOverrides();
  }

  /** The name and value as they are stored. Throws `RangeError`. */
  normalize(given: string, value: string | null): readonly [name: string, value: string | null] {
    const name = currentName(given);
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
