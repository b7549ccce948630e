/** Keeps the placement rules of the shards that this node leads equal to those of the cluster map, and cancels abandoned changes. */

import { ruleChange, ruleStateOf } from "../../fleet/cluster/settings/rule-state.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import type { RuleState } from "../../foundation/sharding/key-rules.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { cancelChange, type PlacingNode, placementOpFor, STEP_TIMEOUT_MS } from "./rule-changes.ts";

/** A change that stays announced for this long has lost the node that made it. */
const ABANDONED_MS = 10_000;

export class RuleSweep {
  readonly #node: PlacingNode;
  /** The shards, and the map, for which a request is in flight. */
  readonly #busy = new Set<ShardId | "map">();
  #seen = { epoch: 0, sinceMs: 0 };

  constructor(node: PlacingNode) {
    this.#node = node;
  }

  /** Starts the requests that are needed. Returns the delay until its next run. */
  run(): number {
    const { control, groups, clock } = this.#node;
    if (control.map === null) return IDLE;
    const state = ruleStateOf(control.map.shared);
    if (state.epoch !== this.#seen.epoch) this.#seen = { epoch: state.epoch, sinceMs: clock.nowMs() };
    const isAbandoned = state.next !== null && clock.nowMs() - this.#seen.sinceMs > ABANDONED_MS;
    if (isAbandoned && control.system.group?.isLeader === true)
      this.#start("map", () => cancelChange(this.#node, state));
    for (const { id, machine, isReadyLeader } of groups.groups()) {
      if (!isReadyLeader || !(machine instanceof ShardMachine)) continue;
      const own = machine.cache.fence?.placement;
      if ((own?.epoch ?? 0) < state.epoch) this.#install(shardOfGroup(id), state);
      else if (own !== undefined && own.epoch > state.epoch) this.#adopt(own);
    }
    return state.next !== null || this.#busy.size > 0 ? SOON : IDLE;
  }

  /** Writes the rules to `shard`. Bypasses the router's refusal, because a cluster that restores its backup needs the rules too. */
  #install(shard: ShardId, state: RuleState): void {
    const { router, clock } = this.#node;
    const deadlineMs = clock.nowMs() + STEP_TIMEOUT_MS;
    this.#start(shard, () =>
      promisedReply((sink) =>
        router.writes.send(shard, placementOpFor(router, shard, state), deadlineMs, sink),
      ),
    );
  }

  /** Copies a shard's newer rules to the map, as needed after a promotion or a forced recovery. Changes nothing if the map is only late. */
  #adopt(own: RuleState): void {
    this.#start("map", () =>
      this.#node.control.settings.change(
        (settings) => (ruleStateOf(settings).epoch < own.epoch ? [ruleChange(own)] : []),
        STEP_TIMEOUT_MS,
      ),
    );
  }

  #start(target: ShardId | "map", request: () => Promise<unknown>): void {
    if (this.#busy.has(target)) return;
    this.#busy.add(target);
    request()
      .catch((error: unknown) =>
        this.#node.log("debug", `failed to update placement rules, retrying: ${String(error)}`),
      )
      .finally(() => this.#busy.delete(target));
  }
}
