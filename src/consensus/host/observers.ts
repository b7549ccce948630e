/** The interfaces through which one Raft group reports to its host, and to the checkers of the simulator. */

import type { GroupId } from "../../foundation/base/ids.ts";
import type { Entry } from "../raft/entry.ts";
import type { Leadership } from "../raft/ready.ts";
import type { ApplyJournal } from "./quarantine/apply-journal.ts";
import type { Halt } from "./quarantine/entry-guard.ts";
import type { Standing } from "./standing.ts";

/** What a group tells whoever watches it from inside. @see HostProbe */
export interface GroupProbe<Group> {
  /** `entry` has been applied to the machine of `group`, next in order. */
  applied(group: Group, entry: Entry): void;
  /** A snapshot has replaced the machine's state. */
  installed(group: Group): void;
  /** The machine has halted at an entry; `error`: what was thrown, or null. */
  halted?(group: Group, halt: Halt, error: unknown): void;
  /** The state before the halted entry was rebuilt. */
  rebuilt?(group: Group): void;
  /** The core took the read `context`; its grant comes with a `Ready` or never. */
  readAsked(group: Group, context: number): void;
}

/** What a group tells its host. Called during the host's turn. */
export interface GroupObserver<Group> {
  /** Something is to be done for this group in this turn. */
  onDirty(): void;
  onLeadership(group: GroupId, leadership: Leadership): void;
  onConfiguration(group: GroupId): void;
  /** The machine has halted at an entry; `error`: what was thrown, or null. */
  onHalt?(group: GroupId, error: unknown): void;
  /** Where entries are marked while they are replayed. Left out: nowhere. */
  readonly journal?: ApplyJournal | null;
  /** Whether this node should lead. */
  standing(): Standing;
  readonly probe: GroupProbe<Group> | null;
}
