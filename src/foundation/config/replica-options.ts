/** Which options a read replica takes. It refuses the others, and a member refuses those of a replica. */

import type { Address } from "../../foundation/base/address.ts";
import { NODE_OPTIONS } from "./option-table.ts";
import { type NodeOptions, resolveNodeOptions } from "./options.ts";
import type { SeedProvider } from "./seed-provider.ts";

type OptionName = keyof NodeOptions;
type OwnName = Extract<OptionName, `replica${Capitalize<string>}`>;

/** The options that mean the same for a replica as for a member. */
export const SHARED_WITH_REPLICAS = [
  "host",
  "respPort",
  "httpPort",
  "advertiseRespPort",
  "advertiseHttpPort",
  "httpNames",
  "insecure",
  "secretFile",
  "secret",
  "tlsCert",
  "tlsKey",
  "tlsCa",
  "password",
  "passwordFile",
  "aclFile",
  "serverCert",
  "serverKey",
  "respTlsCert",
  "respTlsKey",
  "respTlsCa",
  "dataDir",
  "checkpointLogBytes",
  "maxMemoryBytes",
  "requestTimeoutMs",
  "pipelineOrder",
  "longTurnMs",
  "slowRequestMs",
  "slowRequestsKept",
] as const satisfies readonly OptionName[];

/** The options of {@link CremaReplica.open}. @see docs/guides/read-replicas.md */
export type GivenReplicaOptions = Partial<
  Pick<NodeOptions, (typeof SHARED_WITH_REPLICAS)[number] | Exclude<OwnName, "replicaOf">>
> & {
  /** Cluster addresses of nodes of the source, or providers of them, as in a node's `seeds`. */
  readonly replicaOf: readonly (string | Address | SeedProvider)[];
};

/** The first option in `given` that does not apply to a replica, or to a member. */
export function misplacedOption(given: object, isReplica: boolean): OptionName | undefined {
  return (Object.keys(NODE_OPTIONS) as OptionName[]).find((name) => {
    const value: unknown = Reflect.get(given, name);
    if (value === undefined) return false;
    // Programs pass `DEFAULT_NODE_OPTIONS` to a member.
    if (NODE_OPTIONS[name].group === "replica")
      return !isReplica && JSON.stringify(value) !== JSON.stringify(NODE_OPTIONS[name].default);
    return isReplica && !SHARED_WITH_REPLICAS.some((shared) => shared === name);
  });
}

/** Fills in defaults and validates. Throws `TypeError` or `RangeError` naming the option. */
export function resolveReplicaOptions(given: GivenReplicaOptions): NodeOptions {
  if (!Array.isArray(given.replicaOf) || given.replicaOf.length === 0)
    throw new TypeError("option replicaOf must be a list of cluster addresses, such as ['10.0.0.5:7946']");
  const misplaced = misplacedOption(given, true);
  if (misplaced !== undefined) throw new TypeError(`option ${misplaced} does not apply to a read replica`);
  const options = resolveNodeOptions(given);
  const login = (["replicaUser", "replicaServerCa", "replicaServerName"] as const).find(
    (name) => options[name],
  );
  if (login !== undefined && options.replicaPassword === "")
    throw new TypeError(`option ${login} needs replicaPassword (CREMA_REPLICA_PASSWORD)`);
  return options;
}
