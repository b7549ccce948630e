/**
 * Decides whether a store that is only in memory may take writes. It may while the writer of its backups confirms that it can store
 * them. A failure that passes within moments, and a change of the writer, refuse nothing.
 * @see docs/decisions/0013-backups.md
 */
import { reliesOnBackups } from "../../fleet/cluster/settings/backups-expected.ts";
import { isRestoring } from "../../fleet/cluster/settings/restore-state.ts";
import type { Member } from "../../fleet/member/member.ts";
import type { WriteHold } from "../../requests/replica/write-hold.ts";

/** Writes go on for this long after the last confirmation, if the writer has reported a failure since, or has only been silent. */
const GRACE_MS = Object.freeze({ failed: 2_000, silent: 15_000 });

export class BackupProtection {
  readonly #node: Pick<Member, "clock" | "control">;
  #neededSinceMs: number | null = null;
  #confirmedAtMs: number | null = null;
  #hasFailed = false;

  constructor(node: Pick<Member, "clock" | "control">) {
    this.#node = node;
  }

  /** Whether the backups are all that outlasts the processes of the store. */
  get isNeeded(): boolean {
    const { map } = this.#node.control;
    return reliesOnBackups(map) && !isRestoring(map);
  }

  /** Records a report of the writer. One that is neither writing nor failing is still taking the location over. */
  reported(isWriting: boolean, failure: string | null): void {
    if (isWriting) this.#confirmedAtMs = this.#node.clock.nowMs();
    this.#hasFailed = !isWriting && failure !== null;
  }

  /** Returns why the node must take no writes now, or null. */
  hold(): WriteHold | null {
    if (!this.isNeeded) {
      this.#neededSinceMs = null;
      return null;
    }
    const nowMs = this.#node.clock.nowMs();
    this.#neededSinceMs ??= nowMs;
    const confirmedAtMs = this.#confirmedAtMs;
    const graceMs = this.#hasFailed ? GRACE_MS.failed : GRACE_MS.silent;
    if (confirmedAtMs !== null && nowMs - confirmedAtMs < graceMs) return null;
    return !this.#hasFailed && nowMs - this.#neededSinceMs < GRACE_MS.silent ? "unknown" : "unprotected";
  }
}
