/**
 * The settings that CONFIG shows and sets, under Redis' names. What is listed is true of this node, and what may be
 * set is obeyed; a parameter that is fixed here can only be "set" to the value it has.
 */

import { REDACTED } from "../../execution/commands/command-facts.ts";
import { DATABASES } from "../../foundation/base/databases.ts";
import { EVICTION_POLICIES } from "../../foundation/base/eviction-policy.ts";
import type { FsyncPolicy } from "../../foundation/base/fsync-policy.ts";
import { SLOW_REQUESTS_KEPT_MAX, STRING_BYTES_MAX } from "../../foundation/base/limits.ts";
import { keyspaceFlags, NO_KEY_MISSES } from "../../foundation/config/keyspace-flags.ts";
import { SlowLog } from "../../requests/traffic/slow-log.ts";
import type { RuntimeConfig } from "../admin/admin-api.ts";
import { EncodingSettings } from "./encoding-settings.ts";
import { isNamePattern, namePattern } from "./name-pattern.ts";
import { ReplicaSettings } from "./replicas/replica-settings.ts";

/** What the node tells the door about itself. */
export interface NodeFacts {
  /** Whether what is stored outlives the process. */
  readonly durable: boolean;
  /** When a write counts as durable, if any does. Default `always`. */
  readonly fsync?: FsyncPolicy["type"];
  /** The initial value of `cluster-enabled`. Default `no`. */
  readonly clusterEnabled?: ClusterEnabled;
}

/** As Redis calls it: it knows no other interval. */
const APPEND_FSYNC = { always: "always", interval: "everysec", never: "no" } as const;

const CLUSTER_ENABLED = ["yes", "no"] as const;
type ClusterEnabled = (typeof CLUSTER_ENABLED)[number];

/** As Redis calls them. */
const SCAN_SCOPES = ["auto", "node", "cluster"] as const;
export const POLICY_NAMES = {
  "volatile-lru": "volatile-lru",
  "volatile-lfu": "volatile-lfu",
  "volatile-random": "volatile-random",
  "volatile-ttl": "volatile-ttl",
  lru: "allkeys-lru",
  lfu: "allkeys-lfu",
  none: "noeviction",
} as const;

/** An integer that may change while the door is open. */
interface Changeable {
  readonly least: number;
  readonly most: number;
  readonly get: () => number;
  readonly set: (value: number) => void;
}

function integerProperty<Key extends string>(
  owner: Record<NoInfer<Key>, number>,
  key: Key,
  least: number,
  most = Number.MAX_SAFE_INTEGER,
): Changeable {
  const set = (value: number): void => {
    owner[key] = value;
  };
  return { least, most, get: () => owner[key], set };
}

/** A text that may change while the door is open. */
interface ChangeableText {
  readonly get: () => string;
  /** What `text` comes to; null: it is not understood. */
  readonly read: (text: string) => string | null;
  readonly set: (text: string) => void;
  readonly refusal: string;
}

/** Redis allows no lower limit on the size of requests. */
const REQUEST_LIMIT_BYTES_MIN = 1_024 ** 2;

/** A limit on the size of requests, which may be given with a unit. */
function sizeProperty<Key extends string>(
  owner: Record<NoInfer<Key>, number>,
  key: Key,
  most: number,
): ChangeableText {
  const least = REQUEST_LIMIT_BYTES_MIN;
  return {
    get: () => String(owner[key]),
    read(text) {
      const bytes = Number(memoryBytes(text));
      return bytes >= least && bytes <= most ? String(bytes) : null;
    },
    set(bytes) {
      owner[key] = Number(bytes);
    },
    refusal: `argument must be between ${least} and ${most} inclusive`,
  };
}

/** Who obeys settings that may change. */
export interface SettingOwners {
  readonly defaultUser: { readonly isOpen: boolean };
  readonly slowLog: SlowLog;
  readonly latency: { thresholdMs: number };
  /** As `notify-keyspace-events`. */
  readonly keyspaceEvents: { flags: string };
  readonly trackingTable: { keysMax: number };
  readonly tuning: Pick<RuntimeConfig, "maxMemoryBytes" | "maxEntries" | "evictionPolicy">;
}

/** Owners that only hold the values. */
export const unusedOwners = (): SettingOwners => ({
  slowLog: new SlowLog(),
  latency: { thresholdMs: Number.POSITIVE_INFINITY },
  keyspaceEvents: { flags: "" },
  trackingTable: { keysMax: 0 },
  defaultUser: { isOpen: true },
  tuning: { maxMemoryBytes: 0, maxEntries: 0, evictionPolicy: "none" },
});

/** The door's settings: fixed ones and those that may change while it runs. */
export class ServerSettings {
  /** Connections beyond this are refused. */
  maxClients: number;
  /** Whose SCAN returns only the keys of this node's slots: that of cluster clients (`auto`), of all (`node`), or of none (`cluster`). */
  scanScope: (typeof SCAN_SCOPES)[number] = "auto";
  /** Whether the port presents itself as a node of a Redis Cluster. With `auto` it calls itself standalone, but answers CLUSTER. */
  clusterEnabled: ClusterEnabled;
  /** The longest argument that a client may send. */
  argumentBytesMax = STRING_BYTES_MAX;
  /** The most bytes that a client may send in one request, or queue in one transaction. */
  queryBytesMax = 1_024 ** 3;
  /** Called after {@link apply} has changed settings. */
  onChange = (): void => {};
  readonly encodings = new EncodingSettings();
  readonly replicas = new ReplicaSettings();
  readonly #clientsPossible: number;
  readonly #facts: NodeFacts;
  readonly #changeable: ReadonlyMap<string, Changeable>;
  readonly #texts: ReadonlyMap<string, ChangeableText>;

  /** `clientsPossible`: as many as the system lets this process have. */
  constructor(
    facts: NodeFacts,
    maxClients: number,
    clientsPossible = MAX_CLIENTS_MAX,
    { slowLog, latency, keyspaceEvents, trackingTable, tuning, defaultUser }: SettingOwners = unusedOwners(),
  ) {
    this.maxClients = maxClients;
    this.clusterEnabled = facts.clusterEnabled ?? "no";
    this.#clientsPossible = clientsPossible;
    this.#changeable = new Map<string, Changeable>([
      ...this.encodings.changeable(),
      ["maxclients", integerProperty(this, "maxClients", 1, MAX_CLIENTS_MAX)],
      ["max-entries", integerProperty(tuning, "maxEntries", 0)],
      [
        "latency-monitor-threshold",
        {
          least: 0,
          most: Number.MAX_SAFE_INTEGER,
          get: () => (Number.isFinite(latency.thresholdMs) ? latency.thresholdMs : 0),
          set: (ms) => {
            latency.thresholdMs = ms || Number.POSITIVE_INFINITY;
          },
        },
      ],
      ["repl-ping-replica-period", integerProperty(this.replicas, "pingSeconds", 1)],
      ["slowlog-log-slower-than", integerProperty(slowLog, "slowerThanMicros", -1)],
      ["slowlog-max-len", integerProperty(slowLog, "keptMax", 0, SLOW_REQUESTS_KEPT_MAX)],
      ["tracking-table-max-keys", integerProperty(trackingTable, "keysMax", 0)],
    ]);
    this.#texts = new Map<string, ChangeableText>([
      [
        "notify-keyspace-events",
        {
          get: () => keyspaceEvents.flags,
          read: keyspaceFlags,
          set: (flags) => {
            keyspaceEvents.flags = flags;
          },
          refusal: `Invalid event class character. Use 'Ag$lshzxeKEtdn'; ${NO_KEY_MISSES}.`,
        },
      ],
      [
        "lazyfree-lazy-server-del",
        {
          get: () => (this.replicas.unlinks ? "yes" : "no"),
          read: (word) => (/^(?:yes|no)$/i.test(word) ? word.toLowerCase() : null),
          set: (word) => {
            this.replicas.unlinks = word === "yes";
          },
          refusal: "argument must be 'yes' or 'no'",
        },
      ],
      [
        "cluster-enabled",
        {
          get: () => this.clusterEnabled,
          read: (word) => CLUSTER_ENABLED.find((choice) => choice === word.toLowerCase()) ?? null,
          set: (word) => {
            this.clusterEnabled = CLUSTER_ENABLED.find((choice) => choice === word) ?? this.clusterEnabled;
          },
          refusal: "argument must be 'yes' or 'no'",
        },
      ],
      [
        "scan-scope",
        {
          get: () => this.scanScope,
          read: (word) => SCAN_SCOPES.find((scope) => scope === word.toLowerCase()) ?? null,
          set: (word) => {
            this.scanScope = SCAN_SCOPES.find((scope) => scope === word) ?? this.scanScope;
          },
          refusal: `argument(s) must be one of the following: ${SCAN_SCOPES.join(", ")}`,
        },
      ],
      [
        "maxmemory",
        {
          get: () => String(tuning.maxMemoryBytes),
          read: memoryBytes,
          set: (bytes) => {
            tuning.maxMemoryBytes = Number(bytes);
          },
          refusal: "argument must be a memory value",
        },
      ],
      ["proto-max-bulk-len", sizeProperty(this, "argumentBytesMax", STRING_BYTES_MAX)],
      ["client-query-buffer-limit", sizeProperty(this, "queryBytesMax", Number.MAX_SAFE_INTEGER)],
      [
        "requirepass",
        {
          // Only hashes are kept. An empty text would tell a scanner that the node is open.
          get: () => (defaultUser.isOpen ? "" : REDACTED),
          read: (password) => (password === "" && defaultUser.isOpen ? "" : null),
          set: () => {},
          refusal: "can't set immutable config",
        },
      ],
      [
        "maxmemory-policy",
        {
          get: () => POLICY_NAMES[tuning.evictionPolicy],
          read: (name) => (policyOf(name) === undefined ? null : name.toLowerCase()),
          set: (name) => {
            tuning.evictionPolicy = policyOf(name) ?? tuning.evictionPolicy;
          },
          refusal: `argument(s) must be one of the following: ${Object.values(POLICY_NAMES).join(", ")}`,
        },
      ],
    ]);
    this.#facts = facts;
  }

  get #fixed(): ReadonlyMap<string, string> {
    const facts = this.#facts;
    return new Map([
      ["appendfsync", facts.durable ? APPEND_FSYNC[facts.fsync ?? "always"] : "no"],
      ["appendonly", facts.durable ? "yes" : "no"],
      ["aof-use-rdb-preamble", "no"],
      ["daemonize", "no"],
      ["databases", String(DATABASES)],
      ["masterauth", ""],
      ["save", ""],
      ["timeout", "0"],
    ]);
  }

  /** The settings that can change, without older names of the same. */
  get changeableNames(): readonly string[] {
    const names = [...this.#changeable.keys(), ...this.#texts.keys()];
    return names.filter((name) => name !== "requirepass" && !name.includes("ziplist"));
  }

  /** A valid `value` as {@link get} would return it. */
  normalize(name: string, value: string): string {
    return this.#texts.get(name)?.read(value) ?? String(Number(value));
  }

  /** The value of the setting called `name` in lower case; undefined when there is none. */
  get(name: string): string | undefined {
    return (
      this.#changeable.get(name)?.get().toString() ?? this.#texts.get(name)?.get() ?? this.#fixed.get(name)
    );
  }

  /** Names and values of all settings that match one of `patterns`. A plain name is answered as it was written. */
  matching(patterns: readonly string[]): readonly (readonly [name: string, value: string])[] {
    const found = new Map<string, string>();
    for (const pattern of patterns) {
      const matches = namePattern(pattern);
      for (const name of [...this.#fixed.keys(), ...this.#changeable.keys(), ...this.#texts.keys()]) {
        if (matches(name)) found.set(isNamePattern(pattern) ? name : pattern, this.get(name) ?? "");
      }
    }
    return [...found];
  }

  /** Why {@link apply} would refuse `wanted`, in Redis' words; null if it would not. */
  check(wanted: ReadonlyMap<string, string>): string | null {
    for (const name of wanted.keys()) {
      if (this.get(name) === undefined) {
        return `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`;
      }
    }
    for (const [name, value] of wanted) {
      const refusal = this.refusalOf(name, value);
      if (refusal !== null)
        return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${refusal}`;
    }
    return null;
  }

  /** Takes all of `wanted`, or none and says why. Names are lower case. */
  apply(wanted: ReadonlyMap<string, string>): string | null {
    const refusal = this.check(wanted);
    if (refusal !== null) return refusal;
    for (const [name, value] of wanted) {
      this.#changeable.get(name)?.set(Number(value));
      const text = this.#texts.get(name);
      text?.set(text.read(value) ?? "");
    }
    this.onChange();
    return null;
  }

  refusalOf(name: string, value: string): string | null {
    const text = this.#texts.get(name);
    if (text !== undefined) return text.read(value) === null ? text.refusal : null;
    const changeable = this.#changeable.get(name);
    if (changeable === undefined)
      return this.#fixed.get(name) === value.toLowerCase() ? null : "can't set immutable config";
    if (!/^-?[0-9]+$/.test(value)) return "argument couldn't be parsed into an integer";
    const { least, most } = changeable;
    const number = Number(value);
    if (number < least || number > most) return `argument must be between ${least} and ${most} inclusive`;
    return name === "maxclients" && number > this.#clientsPossible
      ? tooManyClients(this.#clientsPossible)
      : null;
  }
}

const UNITS: Readonly<Record<string, number>> = Object.freeze({
  "": 1,
  b: 1,
  k: 1_000,
  kb: 1_024,
  m: 1_000_000,
  mb: 1_024 ** 2,
  g: 1_000_000_000,
  gb: 1_024 ** 3,
});

/** `100mb` in bytes; null: it is no such thing. */
function memoryBytes(text: string): string | null {
  const [, digits, unit = ""] = /^([0-9]+)([a-z]*)$/i.exec(text) ?? [];
  const factor = UNITS[unit.toLowerCase()];
  const bytes = digits === undefined || factor === undefined ? Number.NaN : Number(digits) * factor;
  return Number.isSafeInteger(bytes) ? String(bytes) : null;
}

/** The policy that Redis calls `name`; undefined: there is none like it. */
function policyOf(name: string): RuntimeConfig["evictionPolicy"] | undefined {
  return EVICTION_POLICIES.find((policy) => POLICY_NAMES[policy] === name.toLowerCase());
}

const MAX_CLIENTS_MAX = 4_294_967_295;

function tooManyClients(possible: number): string {
  return `The operating system is not able to handle the specified number of clients, try with ${possible}`;
}
