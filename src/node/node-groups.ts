/**
 * The Raft groups of a node: what they run on, and who hears of them.
 */
import type { GroupId } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import type { Member } from "../contracts/member.ts";
import { MultiRaft } from "../host/multi-raft.ts";
import { DEFAULT_HOST_OPTIONS } from "../host/options.ts";
import { ApplyJournal } from "../host/quarantine/apply-journal.ts";
import type { SnapshotTransfer } from "../host/snapshot-transfer.ts";
import { resolveRaftOptions } from "../raft/options.ts";
import type { Leadership } from "../raft/ready.ts";
import type { Quarantines } from "../replica/quarantine/quarantines.ts";
import type { Background } from "../scheduler/background.ts";
import type { TurnWatch } from "../scheduler/turn-watch.ts";
import { FRAME_RAFT } from "../wire/frame-types.ts";
import type { NodeStanding } from "./lifecycle/standing.ts";
import type { NodePorts } from "./node-ports.ts";
import type { ShardMoves } from "./status/shard-moves.ts";

/** Who hears of the groups. It may still be in the making: nothing is heard before the groups start. */
export interface GroupsOwner extends Omit<Member, "groups"> {
  readonly turns: TurnWatch;
  readonly moves: ShardMoves;
  readonly transfers: SnapshotTransfer;
  readonly quarantines: Quarantines;
  readonly standing: NodeStanding;
  leadershipChanged(group: GroupId, leadership: Leadership): void;
}

export function openGroups(
  node: GroupsOwner,
  ports: NodePorts,
  background: Background,
  random: Random,
): MultiRaft {
  return new MultiRaft({
    self: node.nodeId,
    clock: node.clock,
    turns: node.turns,
    background: background,
    random,
    store: ports.store,
    transport: {
      beginFrame: (peer, manner) => node.links.channel(peer)?.beginFrame(FRAME_RAFT, manner) ?? null,
      isHeldUp: (peer) => node.links.channel(peer)?.isHeldUp ?? false,
      endFrame: (peer) => node.links.channel(peer)?.endFrame(),
      awaitFlush: () => node.links.awaitWriter(),
      flush: () => node.links.flush(),
      lastHeardMs: (peer) => node.links.lastHeardMs(peer),
      ask: (peer) => node.links.ask(peer),
    },
    raftOptions: resolveRaftOptions({ electionTimeoutTicks: node.options.electionTimeoutTicks }),
    options: {
      ...DEFAULT_HOST_OPTIONS,
      checkpointLogBytes: node.options.checkpointLogBytes,
      checkpointIntervalMs: node.options.checkpointIntervalMs,
      ...ports.host,
      tickMs: node.options.tickMs,
    },
    events: {
      onLeadership: (group, leadership) => node.leadershipChanged(group, leadership),
      onConfiguration: (group, configuration) => {
        node.control.configurationChanged(group, configuration);
        node.moves.configurationChanged(group);
        const { voters, votersOutgoing, learners } = configuration;
        node.events.emit({ type: "configuration-changed", group, voters, votersOutgoing, learners });
      },
      onSnapshotWanted: (group, peer) => node.transfers.send(group, peer),
      onUnknownGroup: (group, _from, message) => node.control.openFor(group, message),
      onSilent: (peer) => {
        node.log("debug", `no messages from ${peer}`);
        node.links.doubt(peer);
        node.gossip.probeNow(peer);
      },
      onGroupFailed: (group, error) =>
        node.log("error", `group ${group} stopped on this node: ${describe(error)}`),
      onHalt: (group, error) => node.quarantines.halted(group, error),
      onOverruled: (group, error) =>
        node.log(
          "warn",
          `group ${group} lost writes when other machines lost power; this replica will be restored from its leader: ${error.message}`,
        ),
      onCheckpoint: (taken) => node.events.emit({ type: "checkpoint-taken", ...taken }),
      onCheckpointFailed: (group, error) =>
        node.log("warn", `checkpoint of group ${group} failed and will be retried: ${error.message}`),
      onStoreStalled: (stalled) => node.standing.stallChanged(stalled),
    },
    probe: ports.probe,
    journal: ports.journal === undefined ? null : new ApplyJournal(ports.journal),
  });
}

function describe(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
