/** Layer 8 of a node: what it knows about the clients of all members, and what it does for clients of older releases. */

import type { Member } from "../../../fleet/member/member.ts";
import { OldClientRequests } from "../../../servers/client-access/legacy/old-client-requests.ts";
import { OlderClients } from "../../../servers/client-access/older-clients.ts";
import { MemberClients } from "../../../servers/client-access/redis/member-clients.ts";
import { SentinelDirectory } from "../../../servers/client-access/redis/sentinel-directory.ts";
import { ClusterActivity } from "../../status/activity/cluster-activity.ts";
import { MemberActivity } from "../../status/activity/member-activity.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import { memberOf } from "./member-of.ts";
import type { RequestLayer } from "./request-layer.ts";

export interface ClientLayer {
  readonly oldClients: OldClientRequests;
  readonly olderClients: OlderClients;
  readonly clients: MemberClients;
  readonly activity: ClusterActivity;
  readonly sentinels: SentinelDirectory;
}

export interface ClientLayerDeps {
  readonly node: Member &
    Pick<BaseLayer, "version"> &
    Pick<ConsensusLayer, "shards" | "clockSkew"> &
    Pick<RequestLayer, "router" | "meter" | "connectedClients">;
}

export function createClientLayer({ node }: ClientLayerDeps): ClientLayer {
  const { clock, calls, version, shards, clockSkew, router, meter, connectedClients } = node;
  const member = memberOf(node);
  const oldClients = new OldClientRequests({ ...member, version, shards, router }, calls);
  const clients = new MemberClients({ ...member, clockSkew });
  const ownActivity = new MemberActivity({ ...member, meter, connectedClients, clients });
  return {
    oldClients,
    olderClients: new OlderClients(clock),
    clients,
    activity: new ClusterActivity(member, ownActivity),
    sentinels: new SentinelDirectory(member),
  };
}
