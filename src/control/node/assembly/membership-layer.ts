/** Layer 5 of a node: how it finds, joins and leaves a cluster, and reaches its members. */

import { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { SystemRecovery } from "../../../fleet/cluster/recovery/system-recovery.ts";
import { AddressSurvey } from "../../../fleet/cluster/seeds/address-survey.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { DEFAULT_CLUSTER_PORT, fixedSeeds } from "../../../foundation/config/options.ts";
import { Relays } from "../../../network/transport/relay/relays.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import { MemberEvents } from "../../status/events/member-events.ts";
import { OutageWatch } from "../../status/outage-watch.ts";
import { PortWatch } from "../../status/port-watch.ts";
import { ShardMoves } from "../../status/shard-moves.ts";
import { ClusterDurability } from "../joining/cluster-durability.ts";
import { ClusterProbe, listenMs } from "../joining/cluster-probe.ts";
import { FormerCluster } from "../joining/former-cluster.ts";
import { Invitations } from "../joining/invitations.ts";
import { JoinCheck } from "../joining/join-check.ts";
import { OtherClusters } from "../joining/other-clusters.ts";
import { SeedlessStarts } from "../joining/seedless-starts.ts";
import { MemberAddresses } from "../membership/member-addresses.ts";
import { Membership } from "../membership/membership.ts";
import { NO_MACHINE, type NodePorts } from "../node-ports.ts";
import { LostWorkers } from "../recovery/lost-workers.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import { memberOf } from "./member-of.ts";
import type { RequestLayer } from "./request-layer.ts";

export interface MembershipLayer {
  readonly membership: Membership;
  readonly memberAddresses: MemberAddresses;
  readonly memberEvents: MemberEvents;
  readonly lookout: ClusterProbe;
  readonly loneStarts: SeedlessStarts;
  readonly otherClusters: OtherClusters;
  readonly lostWorkers: LostWorkers;
  readonly invitations: Invitations;
  readonly durability: ClusterDurability;
  readonly joinCheck: JoinCheck;
  readonly portWatch: PortWatch;
  readonly relays: Relays;
  readonly moves: ShardMoves;
  readonly outages: OutageWatch;
}

export interface MembershipLayerDeps {
  readonly node: BaseLayer &
    ConsensusLayer &
    Pick<DataLayer, "eventual"> &
    Pick<RequestLayer, "router" | "watches" | "messages">;
  readonly ports: NodePorts;
  readonly random: Readonly<Record<"probe" | "otherClusters" | "membership", Random>>;
  readonly resources: CloseStack;
}

export function createMembershipLayer({
  node,
  ports,
  random,
  resources,
}: MembershipLayerDeps): MembershipLayer {
  const { nodeId, options, clock, gossip, control, links, calls, version, log } = node;
  const { ownAddress, isBack, hooks, lifecycle, standing, identity, router, eventual, messages } = node;
  const member = memberOf(node);
  const portWatch = resources.add(
    new PortWatch({
      clock,
      gossip,
      links,
      own: () => ownAddress.value,
      emit: (event) => node.events.emit(event),
    }),
  );
  const relays = resources.add(
    new Relays({ links, calls, log, stateOf: (peer) => gossip.member(peer)?.state }),
  );
  const lookout = resources.add(
    new ClusterProbe({
      self: nodeId,
      preset: options.gossip,
      clock,
      random: random.probe,
      gossip,
      clusterId: () => control.clusterId,
    }),
  );
  const formerCluster = new FormerCluster(member, ports.formerCluster);
  const durability = new ClusterDurability(member);
  const joinCheck: JoinCheck = new JoinCheck({
    ...member,
    hooks,
    formerCluster,
    canGetDisk: ports.canGetDisk === true,
    ask: (address) => invitations.ask(address),
  });
  const listening = resources.add(new Listening(clock, listenMs(options.port, options.gossip)));
  const survey = resources.add(
    new AddressSurvey({
      ...member,
      fixedSeeds: fixedSeeds(options),
      bootstrapExpect: options.bootstrapExpect,
      providers: ports.seedProviders ?? [],
      port: ports.providedPort ?? DEFAULT_CLUSTER_PORT,
      random: random.membership,
      resolver: ports.resolver,
      machine: ports.machine ?? NO_MACHINE,
      bound: ports.streams.local,
      advertised: () => ownAddress.value,
    }),
  );
  const onRefusal = (reason: string | null): void => {
    router.bar(reason);
    node.watches.bar(reason);
  };
  const otherClusters = new OtherClusters(
    { ...member, hooks, joinCheck, survey, onRefusal },
    random.otherClusters,
  );
  const loneStarts = new SeedlessStarts({ ...member, ownAddress, onChange: () => memberAddresses.watch() });
  const seeking = { ...member, ownAddress, isBack, lookout, loneStarts, otherClusters };
  const memberAddresses: MemberAddresses = new MemberAddresses(seeking);
  const memberEvents = new MemberEvents(member);
  const moves = new ShardMoves(member);
  const outages = new OutageWatch({ ...member, standing, otherClusters });
  const membership = resources.add(
    new Membership({
      node: { ...seeking, router, moves, eventual, messages, outages, lifecycle, standing, hooks, identity },
      ports,
      calls,
      places: memberAddresses,
      survey,
      listening,
      formerCluster,
      joinCheck,
      storeVersion: node.storeVersion,
      speaks: version.speaks.max,
      random: random.membership,
    }),
  );
  const invitations = new Invitations({
    ...member,
    ownAddress,
    hooks,
    membership,
    otherClusters,
    durability,
    joinCheck,
  });
  const trust = ["trustSeedProvider", "autoRecoverMs"] as const;
  node.liveOptions.watch(trust, () => membership.followTrust());
  resources.add(
    node.liveOptions.keep(trust, () =>
      !options.trustSeedProvider
        ? null
        : new SystemRecovery({
            self: nodeId,
            periodMs: options.autoRecoverMs,
            clock,
            gossip,
            control,
            witness: membership.witness,
            lacksMajority: () => !lifecycle.isEnding && quorumLoss(member, SYSTEM_GROUP) !== null,
            warn: (text) => log("warn", text),
          }),
    ),
  );
  return {
    membership,
    memberAddresses,
    memberEvents,
    lookout,
    loneStarts,
    otherClusters,
    lostWorkers: new LostWorkers(member),
    invitations,
    durability,
    joinCheck,
    portWatch,
    relays,
    moves,
    outages,
  };
}
