/**
 * What a node was told: the options of `option-table.ts` as one checked value.
 */
// @public

import {
  type Address,
  formatAddress,
  isLinkLocalHost,
  isWildcardHost,
  parseAddress,
} from "../../foundation/base/address.ts";
import { checkBackupOptions, impliedRestore } from "./backup-options.ts";
import { checkExportOptions } from "./export-options.ts";
import type { OptionValue } from "./option-kinds.ts";
import { DEFAULT_CLUSTER_PORT, NODE_OPTIONS } from "./option-table.ts";
import { checkRecoveryOptions } from "./recovery-options.ts";
import type { REPLICA_OPTIONS } from "./replica-option-table.ts";
import type { SeedProvider } from "./seed-provider.ts";
import { CUSTOM_PREFIX, isProviderSeed } from "./seed-source.ts";

export {
  DEFAULT_CLUSTER_PORT,
  IDLE_TTL_MS_MAX,
  IDLE_TTL_MS_MIN,
  MEMORY_BYTES_MIN,
} from "./option-table.ts";

import { bracketIpv6 } from "../../foundation/base/address.ts";

type OptionTable = typeof NODE_OPTIONS;
type OptionName = keyof OptionTable;

/** The options of a node. @see docs/reference/options.md */
export type NodeOptions = { readonly [Name in keyof OptionTable]: OptionValue<OptionTable[Name]> };

/** Makes each of `Options` optional. An option that is undefined counts as omitted. */
export type Optional<Options> = { readonly [Name in keyof Options]?: Options[Name] | undefined };

/**
 * The options of {@link CremaNode.open}. All are optional, and a seed can also be an address, such as another node's
 * `clusterAddress`, or a {@link SeedProvider}.
 */
export type GivenNodeOptions = Optional<Omit<NodeOptions, "seeds" | keyof typeof REPLICA_OPTIONS>> & {
  readonly seeds?: readonly (string | Address | SeedProvider)[] | undefined;
};

/** The default value of every node option. */
export const DEFAULT_NODE_OPTIONS: NodeOptions = Object.freeze(
  Object.fromEntries(Object.entries(NODE_OPTIONS).map(([name, { default: value }]) => [name, value])),
) as NodeOptions;

const POLL_INTERVAL_MS_MAX = 86_400_000;

/** The default Redis port of `crema-node`. */
export const DEFAULT_RESP_PORT = 6380;
/** The default HTTP port of `crema-node`. */
export const DEFAULT_HTTP_PORT = 7980;

/** Fills in defaults and validates. Throws `TypeError` or `RangeError` naming the option and what it takes. */
export function resolveNodeOptions(given: GivenNodeOptions = {}): NodeOptions {
  for (const name of Object.keys(given)) {
    if (!Object.hasOwn(NODE_OPTIONS, name)) throw new TypeError(`unknown option '${name}'`);
  }
  const defined = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  // Anything else than a list is refused below.
  if (Array.isArray(given.seeds)) defined.seeds = given.seeds.map(seedText);
  if (Array.isArray(defined.replicaOf)) defined.replicaOf = defined.replicaOf.map(seedText);
  if (typeof given.advertise === "string") defined.advertise = bracketIpv6(given.advertise);
  const options: NodeOptions = { ...DEFAULT_NODE_OPTIONS, ...defined, ...impliedRestore(given) };
  for (const name of Object.keys(NODE_OPTIONS) as OptionName[]) checkOption(name, options[name]);
  if (options.shardsMin > options.shardsMax)
    throw new RangeError(`option shardsMin (${options.shardsMin}) exceeds shardsMax (${options.shardsMax})`);
  if (options.advertise !== null) {
    const host = parseAddress(options.advertise, DEFAULT_CLUSTER_PORT)?.host ?? "";
    if (isLinkLocalHost(host))
      throw new RangeError(`option advertise: ${host} is link-local, so other nodes cannot connect to it`);
    if (isWildcardHost(host)) throw new RangeError(`option advertise: other nodes cannot connect to ${host}`);
  }
  const sources = (["password", "passwordFile", "aclFile"] as const).filter((name) => Boolean(options[name]));
  if (sources.length > 1)
    throw new TypeError(
      `options ${sources.join(" and ")} are mutually exclusive: each configures client authentication`,
    );
  const { tlsCert, tlsKey, tlsCa } = options;
  const hasSecret = options.secret !== "" || options.secretFile !== null;
  if (new Set([tlsCert === null, tlsKey === null, tlsCa === null]).size > 1)
    throw new TypeError("options tlsCert, tlsKey and tlsCa must be set together");
  if (tlsCert !== null && !hasSecret)
    throw new TypeError("option tlsCert needs a secret, which encrypts gossip between nodes");
  if ((options.serverCert === null) !== (options.serverKey === null))
    throw new TypeError("options serverCert and serverKey must be set together");
  if ((options.respTlsCert === null) !== (options.respTlsKey === null))
    throw new TypeError("options respTlsCert and respTlsKey must be set together");
  if (options.respTlsCa !== null && options.respTlsCert === null)
    throw new TypeError("option respTlsCa needs respTlsCert: client certificates require TLS");
  if (options.sentinelPort !== null && options.respPort === null)
    throw new TypeError("option sentinelPort needs respPort, to which it sends clients");
  if (options.sentinelPort === null && options.sentinelName !== DEFAULT_NODE_OPTIONS.sentinelName)
    throw new TypeError("option sentinelName needs sentinelPort");
  if (options.inMemory && options.dataDir !== null)
    throw new TypeError("options inMemory and dataDir are mutually exclusive");
  if (options.replaceNamesake && options.name === "")
    throw new TypeError("option replaceNamesake needs name, by which it finds the member to replace");
  if (options.weight === 0 && options.bootstrap === "force")
    throw new TypeError("option bootstrap cannot be 'force' with weight 0: such a node founds no cluster");
  for (const [advertised, listening] of [
    ["advertiseRespPort", "respPort"],
    ["advertiseSentinelPort", "sentinelPort"],
    ["advertiseHttpPort", "httpPort"],
  ] as const)
    if (options[advertised] !== 0 && options[listening] === null)
      throw new TypeError(`option ${advertised} needs ${listening}`);
  checkBackupOptions(options);
  checkExportOptions(options);
  checkRecoveryOptions(options);
  return Object.freeze(options);
}

/** Whether `seed` is a provider object. Throws `TypeError` for one whose other members are invalid. */
export function isSeedProvider(seed: unknown): seed is SeedProvider {
  const { list, name, intervalMs = 1 } = (seed ?? {}) as Partial<SeedProvider>;
  if (typeof list !== "function") return false;
  if (typeof name !== "string" || name === "") throw new TypeError("a seed provider needs a name");
  if (!Number.isFinite(intervalMs) || intervalMs < 1 || intervalMs > POLL_INTERVAL_MS_MAX)
    throw new RangeError(`seed provider ${name}: intervalMs must be 1 .. ${POLL_INTERVAL_MS_MAX}`);
  return true;
}

/** The seeds that are addresses or names, without the providers. */
export function fixedSeeds({ seeds }: Pick<NodeOptions, "seeds">): readonly Address[] {
  return seeds.filter((seed) => !isProviderSeed(seed)).map(parseSeed);
}

function seedText(seed: string | Address | SeedProvider): string {
  if (isSeedProvider(seed)) return `${CUSTOM_PREFIX}${seed.name}`;
  if (typeof seed !== "object" || seed === null) return seed;
  if (typeof seed.host === "string" && typeof seed.port === "number") return formatAddress(seed);
  throw new TypeError(`option seeds: ${JSON.stringify(seed)} is not an address`);
}

/** One seed as an address; the cluster port is 7946 unless the text says otherwise. */
export function parseSeed(seed: string | Address): Address {
  const text = seedText(seed);
  const address = parseAddress(text, DEFAULT_CLUSTER_PORT);
  if (address === null) throw new TypeError(`option seeds: '${text}' is not host:port`);
  return address;
}

function checkOption<Name extends OptionName>(name: Name, value: NodeOptions[Name]): void {
  const { check } = NODE_OPTIONS[name] as { readonly check: (name: string, value: unknown) => void };
  check(name, value);
}
