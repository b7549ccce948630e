/** The interfaces through which one Raft group reports to its host, and to the checkers of the simulator. */

import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Entry } from "../raft/entry.ts";
import type { Leadership } from "../raft/ready.ts";
import type { CatchUpMemory } from "./catch-up/catch-up-memory.ts";
import type { CatchUpEvent } from "./catch-up/lagging-members.ts";
import type { ApplyJournal } from "./quarantine/apply-journal.ts";
import type { Halt } from "./quarantine/entry-guard.ts";
import type { Standing } from "./standing.ts";

/** The events that a group reports to the simulator's checkers. @see HostProbe */
export interface GroupProbe<Group> {
  /** `entry` has been applied to the machine of `group`, next in order. */
  applied(group: Group, entry: Entry): void;
  /** A snapshot has replaced the machine's state. */
  installed(group: Group): void;
  /** The state machine has halted at an entry. `error` is the exception, or null. */
  halted?(group: Group, halt: Halt, error: unknown): void;
  /** The state before the halted entry was rebuilt. */
  rebuilt?(group: Group): void;
  /** Raft has accepted the read request `context`. The read is granted in a later `Ready`, or never. */
  readAsked(group: Group, context: number): void;
}

/** The events that a group reports to its host, during the host's turn. */
export interface GroupObserver<Group> {
  /** The group has work to do in this turn. */
  onDirty(): void;
  /** The log has dropped `entries`, and no longer needs their data. */
  onCut(entries: readonly Entry[]): void;
  onLeadership(group: GroupId, leadership: Leadership): void;
  onConfiguration(group: GroupId): void;
  /** The state machine has halted at an entry. `error` is the exception, or null. */
  onHalt?(group: GroupId, error: unknown): void;
  /** The journal that marks entries while they are replayed. Without one, entries are not marked. */
  readonly journal?: ApplyJournal | null;
  onCatchUp(group: GroupId, node: NodeId, event: CatchUpEvent): void;
  readonly memory: CatchUpMemory;
  /** Whether this node should lead. */
  standing(): Standing;
  readonly probe: GroupProbe<Group> | null;
}
