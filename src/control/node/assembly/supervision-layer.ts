/** Layer 10 of a node: announces its readiness, watches for namesakes and differing replicas, and shuts it down. */

import { NamesakeWatch } from "../../../fleet/member/namesakes.ts";
import { ReplicaChecks } from "../../replica-check/replica-checks.ts";
import { announceReadiness } from "../../status/health/readiness.ts";
import { Shutdown } from "../lifecycle/shutdown.ts";
import type { BackupLayer } from "./backup-layer.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import { memberOf } from "./member-of.ts";
import type { MembershipLayer } from "./membership-layer.ts";
import type { RequestLayer } from "./request-layer.ts";
import type { StatusLayer } from "./status-layer.ts";

export interface SupervisionLayer {
  /** Emits `ready` or `not-ready` now, if readiness has changed. */
  readonly checkReadiness: () => void;
  readonly shutdown: Shutdown;
  readonly replicaChecks: ReplicaChecks;
}

export interface SupervisionLayerDeps {
  readonly node: BaseLayer &
    ConsensusLayer &
    Pick<DataLayer, "eventual" | "digests"> &
    Pick<RequestLayer, "router" | "changes" | "changeServer" | "watches" | "messageApi"> &
    Pick<MembershipLayer, "membership" | "otherClusters"> &
    Pick<BackupLayer, "automaticBackups"> &
    Pick<StatusLayer, "splitWatch" | "health" | "startGate">;
}

export function createSupervisionLayer({ node }: SupervisionLayerDeps): SupervisionLayer {
  const { standing, knownLeaders, membership, otherClusters, splitWatch, router, automaticBackups } = node;
  const member = memberOf(node);
  const namesakes = new NamesakeWatch(member);
  node.tasks.add(() => namesakes.run());
  const serving = { ...member, standing, knownLeaders, membership, otherClusters, splitWatch, router };
  return {
    checkReadiness: announceReadiness({ ...serving, health: node.health, startGate: node.startGate }),
    shutdown: new Shutdown({
      ...serving,
      lifecycle: node.lifecycle,
      background: node.background,
      eventual: node.eventual,
      changes: node.changes,
      changeServer: node.changeServer,
      watches: node.watches,
      messageApi: node.messageApi,
      automaticBackups,
    }),
    replicaChecks: new ReplicaChecks({
      ...member,
      digests: node.digests,
      automaticBackups,
    }),
  };
}
