/**
 * Members change the replication factor while other faults happen. The factor stays at 3 or more, because the other faults rely on
 * a shard surviving the loss of one replica.
 */

import { sameSet } from "../../fleet/cluster/rebalancing/replica-lists.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { groupOfShard, shardId } from "../../foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../foundation/base/limits.ts";
import type { Fleet } from "../fleet.ts";
import { drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";

const FACTOR_MIN = 3;
const SETTLE_LIMIT_MS = 60_000;
const POLL_MS = 100;

interface FactorRequest {
  readonly factor: number;
  /** false while the request may still take effect. */
  hasEnded: boolean;
}

export class ReshardWorkload {
  readonly fault: Fault = { kind: "reshard", inject: (tools) => this.#request(tools) };
  /** The requests that may have set the final factor: those that were neither refused nor replaced. */
  readonly #candidates = new Set<FactorRequest>();

  constructor(foundingFactor: number) {
    this.#candidates.add({ factor: foundingFactor, hasEnded: true });
  }

  /** Waits until the fleet has a requested factor and every shard has its wanted voters. Returns what is wrong, or null. */
  async check(fleet: Fleet): Promise<string | null> {
    const endMs = fleet.nowMs + SETTLE_LIMIT_MS;
    while (this.#problem(fleet) !== null && fleet.nowMs < endMs) await fleet.clock.runFor(POLL_MS);
    return this.#problem(fleet);
  }

  #request(tools: FaultTools): string | null {
    const factorMax = Math.min(tools.nodes, REPLICATION_FACTOR_MAX);
    if (tools.replicationFactor < FACTOR_MIN || factorMax <= FACTOR_MIN) return null;
    const life = drawLife(tools, (each) => isUp(each) && !tools.fleet.isStray(each));
    if (life === null) return null;
    const drawn = tools.random.nextBetween(FACTOR_MIN, factorMax - 1);
    const factor = drawn === life.node.control.map?.replicationFactor ? factorMax : drawn;
    const request = { factor, hasEnded: false };
    const earlier = [...this.#candidates].filter(({ hasEnded }) => hasEnded);
    this.#candidates.add(request);
    life.node.resharding.run({ replicationFactor: factor }, { wait: false }).then(
      () => {
        request.hasEnded = true;
        for (const replaced of earlier) this.#candidates.delete(replaced);
      },
      (error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
        if (error.code === "CREMA_RESHARD_REFUSED") this.#candidates.delete(request);
      },
    );
    return `factor ${factor}, requested through ${life.name}`;
  }

  #problem({ lives }: Fleet): string | null {
    const map = lives[0]?.node.control.map ?? null;
    if (map === null) return "there is no cluster map";
    const factors = [...this.#candidates].map(({ factor }) => factor);
    if (!factors.includes(map.replicationFactor))
      return `the factor is ${map.replicationFactor} instead of ${factors.join(" or ")}`;
    const machines = new Set(lives.map(({ node }) => node.worker?.machine ?? node.nodeId)).size;
    const copies = Math.min(map.replicationFactor, machines);
    for (const [shard, { wanted }] of map.shards.entries()) {
      const replicas = lives.map(({ node }) => node.groups.get(groupOfShard(shardId(shard))));
      const configuration = replicas.find((replica) => replica?.isReadyLeader)?.raft.configuration;
      if (configuration === undefined) return `shard ${shard} has no leader`;
      const { voters, learners } = configuration;
      if (wanted.length !== copies || !sameSet(copies === 2 ? [...voters, ...learners] : voters, wanted))
        return `shard ${shard} has the voters [${voters.join(" ")}] instead of ${copies}: [${wanted.join(" ")}]`;
    }
    return null;
  }
}
