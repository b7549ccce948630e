/**
 * A node joins and gets its copy of one collection of ten million members. There is one shard, which also has the keys that are
 * read, and the newcomer weighs so much that it gets a replica.
 */
import type { CremaCluster } from "../clusters/crema.ts";
import { DEFAULT_DATA, scattered } from "../job.ts";
import { askOnce } from "../load/ask-once.ts";
import type { DisturbanceKind, Evidence } from "./disturbance.ts";
import { Rebalance } from "./rebalance.ts";

const MEMBERS = 10_000_000;
const GUEST_WEIGHT = 100;
const PER_REQUEST = 1_000;
const ANSWERED_WITHIN_MS = 30_000;

export const LARGE_COLLECTIONS: readonly DisturbanceKind[] = [
  copyOf("hash", "HSET", (number) => [`field:${number}`, `value:${number}`]),
  copyOf("sorted set", "ZADD", (number) => [String(scattered(number, MEMBERS)), `member:${number}`]),
];

function copyOf(
  kind: string,
  command: string,
  member: (number: number) => readonly string[],
): DisturbanceKind {
  return {
    name: `a copy of a large ${kind}`,
    durable: false,
    flags: { shards: "1" },
    data: DEFAULT_DATA,
    async create(cluster: CremaCluster) {
      for (let first = 0; first < MEMBERS; first += PER_REQUEST) {
        const members = Array.from({ length: PER_REQUEST }, (_, at) => member(first + at)).flat();
        const reply = await askOnce(cluster.ports[0] ?? 0, ANSWERED_WITHIN_MS, command, "large", ...members);
        if (!reply.startsWith(`:${PER_REQUEST}\r\n`)) throw new Error(`${command} answered ${reply}`);
      }
      return new Joining(cluster, GUEST_WEIGHT);
    },
  };
}

/** Only the way there counts: a node that leaves is in a hurry. */
class Joining extends Rebalance {
  /** Without moves: gossip may tell the only one after the window has closed. */
  override async evidence(): Promise<Evidence> {
    const { "shard moves": _, ...sent } = await super.evidence();
    return sent;
  }

  override run(): Promise<void> {
    return this.moveThere();
  }

  override async settle(): Promise<void> {
    await this.moveBack();
    await super.settle();
  }
}
