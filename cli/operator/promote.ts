/** `crema promote`, and what `crema status` shows of a read replica. */
import type { ReplicaStatus } from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";

export const promoteCommand: OperatorCommand = {
  name: "promote",
  usage: "",
  meaning: "turn a read replica into the first node of a new cluster; cannot be undone",
  flags: [
    {
      name: "port",
      meaning: "cluster port of the new node; 0 = any free port [default: 7946]",
      placeholder: "port",
    },
    {
      name: "advertise",
      meaning: "address for other nodes [default: the bound address]",
      placeholder: "host[:port]",
    },
    {
      name: "force",
      meaning: "promote although the source is reachable or the copy is partial",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [["$0 promote --http 10.0.0.8:7980", "continue from this replica after its source was lost"]],
  async run({ flags }, { cluster, stdout }) {
    const { port, advertise } = flags;
    if (port !== undefined && !(/^\d+$/.test(port) && Number(port) <= 65_535))
      throw new UsageError(`--port must be 0 .. 65535, got '${port}'`);
    const promoted = await cluster.promote({
      force: flags.force !== undefined,
      ...(port === undefined ? {} : { port: Number(port) }),
      ...(advertise === undefined ? {} : { advertise }),
    });
    const lines = [
      `The replica is now the only node of cluster ${promoted.clusterId}, with ${promoted.keys} keys.`,
      `Start further nodes with --seed ${promoted.address}.`,
      "Before this node restarts, remove --replica-of and the other --replica-* settings.",
    ];
    stdout.write(`${flags.json === undefined ? lines.join("\n") : JSON.stringify(promoted, null, 2)}\n`);
    return 0;
  },
};

export function replicaLines(replica: ReplicaStatus): readonly string[] {
  const { state, sourceClusterId, sourceAddresses, lagMs, keys, prefixes, stored } = replica;
  return [
    `Read replica${sourceClusterId === null ? "" : ` of cluster ${sourceClusterId}`}: ${state}`,
    `  lag       ${lagMs === null ? "unknown" : `at most ${lagMs} ms`}`,
    `  keys      ${keys}${prefixes.length === 0 ? "" : `, with the prefixes ${prefixes.join(", ")}`}`,
    `  stored    ${stored ? "yes" : "no"}`,
    `  source    ${sourceAddresses.join(", ") || "not reached yet"}`,
  ];
}
