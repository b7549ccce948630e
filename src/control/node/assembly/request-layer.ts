/** Layer 4 of a node: routes requests to replicas, changes to watchers and feeds, and messages to subscribers. */

import { eraOf } from "../../../consensus/raft/forced.ts";
import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import { likelyReplicas } from "../../../fleet/cluster/cluster-map.ts";
import { ancestorsOf } from "../../../fleet/cluster/settings/restore-state.ts";
import { scriptStepsOf } from "../../../fleet/cluster/settings/script-steps.ts";
import { servingVersion } from "../../../fleet/cluster/split-commands.ts";
import { inZone } from "../../../fleet/cluster/zone-members.ts";
import { type Member, otherMembers } from "../../../fleet/member/member.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";
import { groupOfShard, type NodeId, type ShardId } from "../../../foundation/base/ids.ts";
import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { MemorySpillQueue } from "../../../foundation/ports/spill-queue.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { CacheApi } from "../../../library/api/cache-api.ts";
import { directRoute, MessageApi } from "../../../library/api/message-api.ts";
import { ServiceRegistry } from "../../../library/services/service-registry.ts";
import { isLiving } from "../../../network/swim/member.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { HeadRounds } from "../../../requests/cursor/head-rounds.ts";
import { ProgressChecks } from "../../../requests/cursor/progress-checks.ts";
import { ReplicaConfirmations } from "../../../requests/cursor/replica-confirmations.ts";
import type { ShardLogs } from "../../../requests/pubsub/logged/logged-messages.ts";
import { PubSub } from "../../../requests/pubsub/pubsub.ts";
import { TagSweep } from "../../../requests/replica/tag-sweep.ts";
import { CrossShardExecutor } from "../../../requests/routing/cross-shard/executor.ts";
import { Forwarding } from "../../../requests/routing/forwarding.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import { UploadOrder } from "../../../requests/routing/long-strings/upload-order.ts";
import { Router } from "../../../requests/routing/router.ts";
import { OrphanedTransactions } from "../../../requests/routing/transactions/orphaned-transactions.ts";
import { MeteredRequests } from "../../../requests/traffic/metered-requests.ts";
import { OWN_PROGRAM, RequestMeter } from "../../../requests/traffic/request-meter.ts";
import { answerUser } from "../../../servers/client-access/change-rights.ts";
import { ConnectedClients } from "../../../servers/client-access/connected-clients.ts";
import { Feeds } from "../../../streams/changes/redis-feed/feeds.ts";
import { ChangeServer } from "../../../streams/changes/stream/change-server.ts";
import { Changes } from "../../../streams/changes/stream/changes.ts";
import { CHANGES } from "../../../streams/changes/stream/protocol.ts";
import { Watches } from "../../../streams/changes/watches.ts";
import { NOT_JOINED_WITHOUT_DATA } from "../../status/health/data-members.ts";
import type { NodePorts } from "../node-ports.ts";
import type { BaseLayer } from "./base-layer.ts";
import type { ConsensusLayer } from "./consensus-layer.ts";
import type { DataLayer } from "./data-layer.ts";
import type { ListenerSlot } from "./listener-slot.ts";

export interface RequestLayer {
  readonly forwarding: Forwarding;
  readonly router: Router;
  readonly confirmations: ReplicaConfirmations;
  readonly crossShard: CrossShardExecutor;
  readonly meter: RequestMeter;
  readonly connectedClients: ConnectedClients;
  readonly cache: CacheApi;
  readonly watches: Watches;
  readonly changeServer: ChangeServer;
  readonly changes: Changes;
  readonly feeds: Feeds;
  readonly messages: PubSub;
  readonly messageApi: MessageApi;
  readonly services: ServiceRegistry;
}

export interface RequestListener {
  /** A request failed because `shard` had no leader or did not respond in time. */
  requestUndecided(shard: ShardId): void;
}

export interface RequestLayerDeps {
  readonly node: Member &
    Pick<BaseLayer, "version" | "calls" | "bulk" | "background" | "turns"> &
    Pick<ConsensusLayer, "shards" | "knownLeaders">;
  readonly ports: Pick<
    NodePorts,
    "keyHash" | "listeners" | "meter" | "services" | "partBytesMax" | "openSpill"
  >;
  readonly scripts: DataLayer["scripts"];
  readonly capacity: DataLayer["capacity"];
  readonly transit: DataLayer["transit"];
  readonly random: Random;
  readonly resources: CloseStack;
  readonly above: ListenerSlot<RequestListener>;
}

export function createRequestLayer({
  node,
  ports,
  scripts,
  capacity,
  transit,
  random,
  resources,
  above,
}: RequestLayerDeps): RequestLayer {
  const { nodeId: self, clock, shards, leaders, links, calls, control, version } = node;
  const shardMap = (): ShardMap => router.shardMap;
  const replicas = (shard: ShardId): readonly NodeId[] => likelyReplicas(control.map, shard);
  const zoneReplicas = (shard: ShardId): readonly NodeId[] =>
    inZone(control.map, node.options.zone, replicas(shard));
  const channel = (peer: NodeId): Channel | null => links.channel(peer);

  const heads = resources.add(new HeadRounds({ self, clock, calls, shards, map: () => control.map }));
  const progress = new ProgressChecks(clock, heads);
  const messages = resources.add(
    new PubSub(
      {
        clock,
        peers: () => otherMembers(node),
        whenUp: (peer, waiter) => links.whenUp(peer, waiter),
      },
      ports.listeners,
      { ...shardLogsOf(node, (shard) => router.floorOf(shard)), heads, progress },
    ),
  );
  const messageApi = resources.add(
    new MessageApi(directRoute(messages), () => control.map !== null, clock, transit.unread),
  );
  const openSpill = ports.openSpill ?? (() => new MemorySpillQueue());
  const changeServer = resources.add(new ChangeServer(node, openSpill));
  calls.handle(CHANGES, (request, _from, _timeoutMs, login) =>
    login === undefined ? changeServer.answer(request, null) : answerUser(changeServer, request, login),
  );
  const changes = resources.add(
    new Changes(
      {
        clock,
        replicas,
        hashModulo: ports.keyHash.modulo,
        cluster: () => control.map,
        ancestors: () => ancestorsOf(control.map),
        leaderOf: (shard) => node.leaderOf(groupOfShard(shard)),
        ask: (peer, request, timeoutMs) =>
          peer === self
            ? changeServer.answer(request, null)
            : calls.call(peer, CHANGES, request, { timeoutMs }),
      },
      node.boot,
      transit.unsent,
    ),
  );
  const feeds = new Feeds(node, changes, openSpill);
  const watches = resources.add(
    new Watches({
      self,
      clock,
      shards,
      progress,
      backlogs: transit,
      clusterId: () => control.clusterId,
      shardMap,
      replicas,
      zoneReplicas,
      channel,
    }),
  );
  const forwarding = new Forwarding(shards, leaders, clock);
  forwarding.transit = transit;
  const router: Router = resources.add(
    new Router(
      {
        self,
        boot: node.boot,
        shards,
        leaders,
        forwarding,
        commands: SHARD_COMMANDS,
        version: node.version,
        layout: () => control.map,
        whyNoLayout: () => (node.options.weight === 0 ? NOT_JOINED_WITHOUT_DATA : undefined),
        hashModulo: ports.keyHash.modulo,
        replicas,
        zoneReplicas,
        channel,
        leaderSilent: (shard, leader) => node.knownLeaders.silent(shard, leader),
        quorumLoss: (shard) => quorumLoss(node, groupOfShard(shard)),
        beforeSending: (work) => node.groups.beforeTurn(work),
        graceMs: (nowMs) => node.groups.graceMs(nowMs),
        undecided: (shard) => above.listener.requestUndecided(shard),
        transit,
      },
      clock,
      random,
    ),
  );
  const crossShard = new CrossShardExecutor({
    router,
    shards,
    clock,
    random,
    commands: SHARD_COMMANDS,
    runner: scripts,
    partBytesMax: ports.partBytesMax ?? COMMAND_BYTES_MAX,
    onProgress: node.turns.progress,
    trialLimits: () => ({
      version: version.current,
      scriptSteps: scriptStepsOf(control.map),
      growthBytesMax: capacity.gate.trialBytesMax,
    }),
  });
  router.crossShard = crossShard;
  const orphaned = new OrphanedTransactions(node.groups, router.writes, (other) => {
    const member = node.gossip.member(other);
    return member !== undefined && !isLiving(member);
  });
  const tagSweep = new TagSweep(node.groups, router, clock);
  node.tasks.add(() => orphaned.look());
  node.tasks.add(() => tagSweep.run());

  const meter = ports.meter ?? new RequestMeter(clock, node.options);
  const requests = new MeteredRequests(
    new UploadOrder(router, clock),
    meter.recorder("embedded", OWN_PROGRAM),
    clock,
  );
  const cache = new CacheApi(requests, node.options, clock, node.version);
  const services = ports.services ?? new ServiceRegistry(clock);
  return {
    forwarding,
    router,
    confirmations: new ReplicaConfirmations({
      self,
      clock,
      tasks: node.tasks,
      groups: node.groups,
      shards,
      heads,
    }),
    crossShard,
    meter,
    connectedClients: new ConnectedClients(meter, calls, clock),
    cache,
    watches,
    changeServer,
    changes,
    feeds,
    messages,
    messageApi,
    services,
  };
}

/** Gives the delivery of logged messages its view of the node's replicas and of the cluster map. */
function shardLogsOf(
  node: Pick<
    BaseLayer & ConsensusLayer,
    "nodeId" | "clock" | "tasks" | "control" | "shards" | "leaders" | "log"
  >,
  acknowledgedIndex: (shard: ShardId) => number,
): Omit<ShardLogs, "heads" | "progress"> {
  const { nodeId: self, clock, control, shards, leaders } = node;
  return {
    self,
    clock,
    tasks: node.tasks,
    acknowledgedIndex,
    warn: (text) => node.log("warn", text),
    leaderOf: (shard) => leaders.get(groupOfShard(shard)).leader,
    replicas: (shard) => likelyReplicas(control.map, shard),
    shards() {
      const { map } = control;
      if (map === null) return null;
      const isChanging = map.split?.isDoubling === true || map.split?.mergePhase === "halving";
      return { layoutVersion: servingVersion(map), isChanging };
    },
    confirmHead(shard, done) {
      const group = shards.group(shard);
      if (group === undefined) done(false);
      else group.read({ granted: () => done(true), dropped: () => done(false) });
    },
    replicaOf(shard) {
      const [group, machine] = [shards.group(shard), shards.machine(shard)];
      if (group === undefined || machine === undefined || !shards.canReadLocally(shard)) return null;
      const { sequence, appliedIndex: index, layoutVersion } = machine.cache;
      const { appliedAfter } = machine;
      return {
        sequence,
        index,
        layoutVersion,
        appliedAfter,
        era: eraOf(group.raft.term),
        isLeader: group.isReadyLeader,
      };
    },
  };
}
