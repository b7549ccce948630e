/** What a {@link MultiRaft} is built from. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { LogStore } from "../log-store/log-store.ts";
import type { RaftOptions } from "../raft/options.ts";
import type { FrameFlush } from "./group-turns.ts";
import type { LeasePolicy } from "./lease-policy.ts";
import type { HostProbe, MultiRaftEvents } from "./multi-raft-events.ts";
import type { HostOptions } from "./options.ts";
import type { PeerEar } from "./peer-watch.ts";
import type { ApplyJournal } from "./quarantine/apply-journal.ts";

/** How Raft frames leave this node, and when its peers were last heard. */
export interface RaftTransport extends FrameFlush, PeerEar {}

export interface MultiRaftParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly turns?: TurnNotes | undefined;
  readonly background: Background;
  readonly random: Random;
  readonly store: LogStore;
  readonly transport: RaftTransport;
  readonly raftOptions: RaftOptions;
  readonly options: HostOptions;
  readonly events: MultiRaftEvents;
  /** Default: this node neither requests nor grants read leases. */
  readonly leases?: LeasePolicy;
  readonly probe?: HostProbe | undefined;
  readonly journal?: ApplyJournal | null;
}
