/** Layer 6 of a node: automatic backups, and the repairs from them after a forced recovery. */

import type { Member } from "../../../fleet/member/member.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { AutomaticBackups } from "../../../streams/backup/automatic-backups.ts";
import { Repairs } from "../../../streams/backup/restore/repairs.ts";
import type { SplitFor } from "../../../streams/backup/restore/state-load.ts";
import type { NodePorts } from "../node-ports.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";
import { memberOf } from "./member-of.ts";
import type { RequestLayer } from "./request-layer.ts";
import type { ReshardingListener } from "./resharding-listener.ts";

export interface BackupLayer {
  readonly automaticBackups: AutomaticBackups;
  /** The backups that this node has sent to `crema backup`, and those that broke off. */
  readonly backupCounters: { sent: number; failed: number };
  readonly repairs: Repairs;
  readonly usages: ReshardingListener["usages"];
}

export interface BackupLayerDeps {
  readonly node: Member &
    Pick<ConsensusLayer, "shards"> &
    Pick<DataLayer, "eventual" | "holdsKeyspaces" | "capacity"> &
    Pick<RequestLayer, "router" | "changes">;
  readonly ports: Pick<NodePorts, "backupStores">;
  readonly resources: CloseStack;
  readonly above: ListenerSlot<ReshardingListener>;
}

export function createBackupLayer({ node, ports, resources, above }: BackupLayerDeps): BackupLayer {
  const { calls, eventual, holdsKeyspaces, capacity, router, changes } = node;
  const stores = ports.backupStores ?? { backupTo: null, restoreFrom: null };
  const usages: ReshardingListener["usages"] = () => above.listener.usages();
  const splitFor: SplitFor = (sizes) => above.listener.splitFor(sizes);
  const restoring = { ...memberOf(node), eventual, holdsKeyspaces, capacity, router, changes, usages };
  const automaticBackups = new AutomaticBackups({ ...restoring, splitFor }, calls, stores, node.shards);
  return {
    automaticBackups: resources.add(automaticBackups),
    backupCounters: { sent: 0, failed: 0 },
    repairs: resources.add(new Repairs(restoring, stores)),
    usages,
  };
}
