/** Layer 9 of a node: changes of where keys lie, by splits, merges, placement rules and rebalancing. */

import type { Member } from "../../../fleet/member/member.ts";
import { RuleChanges } from "../../placement-rules/rule-changes.ts";
import { RuleSweep } from "../../placement-rules/rule-sweep.ts";
import { AutoSplit } from "../../reshard/auto-split.ts";
import { LoadMeter } from "../../reshard/load-meter.ts";
import { Resharding } from "../../reshard/resharding.ts";
import { SplitDriver } from "../../reshard/split-driver.ts";
import { Rebalancing } from "../../status/rebalancing.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import { memberOf } from "./member-of.ts";
import type { RequestLayer } from "./request-layer.ts";
import type { ReshardingListener } from "./resharding-listener.ts";
import type { StatusLayer } from "./status-layer.ts";

export interface ReshardingLayer {
  readonly splits: SplitDriver;
  readonly resharding: Resharding;
  readonly placement: RuleChanges;
  readonly rebalancing: Rebalancing;
}

export interface ReshardingLayerDeps {
  readonly node: Member &
    Pick<BaseLayer, "background"> &
    Pick<ConsensusLayer, "shards"> &
    Pick<DataLayer, "capacity"> &
    Pick<RequestLayer, "router" | "changeServer"> &
    Pick<StatusLayer, "view">;
  readonly ports: Pick<NodePorts, "keyHash" | "busyMs" | "hasDefaultShards">;
  /** The slot through which the layers below reach this one. */
  readonly below: ListenerSlot<ReshardingListener>;
}

export function createReshardingLayer({ node, ports, below }: ReshardingLayerDeps): ReshardingLayer {
  const { clock, control, groups, background, shards, capacity, router, changeServer, view } = node;
  const member = memberOf(node);
  const splits = new SplitDriver({ ...member, background, shards, capacity, router, changeServer });
  const resharding = new Resharding({ ...member, view, splits });
  const meter = new LoadMeter({
    clock,
    control,
    groups,
    shards,
    commands: router.commands,
    hashModulo: ports.keyHash.modulo,
    busyMs: ports.busyMs ?? (() => 0),
  });
  const hasFlag = node.options.shards === "auto" && ports.hasDefaultShards !== true;
  const autoSplit = new AutoSplit(member, { resharding, meter, splits, hasFlag });
  const placing = { ...member, router };
  const ruleSweep = new RuleSweep(placing);
  node.tasks.add(() => ruleSweep.run());
  below.connect({
    usages: () => resharding.usages(),
    splitFor: (sizes) => autoSplit.prepareFor(sizes),
    mergeProgress: (map) => splits.mergeProgress(map),
  });
  return { splits, resharding, placement: new RuleChanges(placing), rebalancing: new Rebalancing(member) };
}
