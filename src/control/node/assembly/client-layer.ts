/** Layer 8 of a node: what it knows about the clients of all members. */

import type { Member } from "../../../fleet/member/member.ts";
import { MemberClients } from "../../../servers/client-access/redis/member-clients.ts";
import { ReplicaProgress } from "../../../servers/client-access/redis/replica-progress.ts";
import { SentinelDirectory } from "../../../servers/client-access/redis/sentinel-directory.ts";
import { ClusterActivity } from "../../status/activity/cluster-activity.ts";
import { MemberActivity } from "../../status/activity/member-activity.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import { memberOf } from "./member-of.ts";
import type { RequestLayer } from "./request-layer.ts";

export interface ClientLayer {
  readonly clients: MemberClients;
  readonly activity: ClusterActivity;
  readonly sentinels: SentinelDirectory;
  readonly replicaProgress: ReplicaProgress;
}

export interface ClientLayerDeps {
  readonly node: Member &
    Pick<ConsensusLayer, "clockSkew"> &
    Pick<RequestLayer, "meter" | "connectedClients" | "router">;
}

export function createClientLayer({ node }: ClientLayerDeps): ClientLayer {
  const { clockSkew, meter, connectedClients } = node;
  const member = memberOf(node);
  const clients = new MemberClients({ ...member, clockSkew });
  const ownActivity = new MemberActivity({ ...member, meter, connectedClients, clients });
  return {
    clients,
    activity: new ClusterActivity(member, ownActivity),
    sentinels: new SentinelDirectory(member),
    replicaProgress: new ReplicaProgress(member, (shard) => node.router.floorOf(shard)),
  };
}
