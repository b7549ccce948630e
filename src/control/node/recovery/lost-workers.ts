/**
 * Recovers groups that have lost their majority with workers of this machine that had no disk. Normally only an operator can tell a
 * dead member from an unreachable one, but here the parent process has seen the worker exit, and its state is gone with it. A shard
 * continues from its standby if it has one, otherwise from the backup, or empty. Nothing is done while any other member is unreachable.
 *
 * Each of these ways can discard writes. A shard is therefore recovered only in a `cache`, or with `--auto-recover`.
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { presetIn } from "../../../fleet/cluster/settings/preset.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type NodeId, SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { sleep } from "../../../foundation/ports/clock.ts";

const CHECK_EVERY_MS = 250;

export class LostWorkers {
  readonly #node: Member;
  #lost: readonly NodeId[] = [];
  #isChecking = false;
  /** A recovery has removed the lost workers, and failed before it had forced every group. */
  #isIncomplete = false;
  /** The operator has been told that shards wait for `crema recover`. */
  #isWaitingForOperator = false;

  constructor(node: Member) {
    this.#node = node;
  }

  /** Recovers the groups of the exited workers in `lost`. Only one worker of a machine may be given them. */
  follow(lost: readonly NodeId[]): void {
    this.#lost = lost;
    if (!this.#isChecking) void this.#checkWhileNeeded();
  }

  async #checkWhileNeeded(): Promise<void> {
    const { control, lifecycle, clock, log } = this.#node;
    const isListed = (node: NodeId): boolean =>
      control.map !== null && findMember(control.map, node) !== null;
    this.#isChecking = true;
    while (!lifecycle.isEnding && (this.#isIncomplete || this.#lost.some(isListed))) {
      try {
        await this.#check();
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        log(
          this.#isIncomplete ? "warn" : "debug",
          `recovery from a lost worker is retried: ${error.message}`,
        );
      }
      await sleep(clock, this.#isWaitingForOperator ? RETRY_MS.maintenance : CHECK_EVERY_MS);
    }
    this.#isWaitingForOperator = false;
    this.#isChecking = false;
  }

  async #check(): Promise<void> {
    const { control, log, options } = this.#node;
    const { lost, steps, obstacle } = await control.recovery.plan();
    if (steps.length === 0) this.#isIncomplete = false;
    if (steps.length === 0 || obstacle !== null || !lost.every((node) => this.#lost.includes(node))) return;
    const shards = steps.filter(({ group }) => group !== SYSTEM_GROUP);
    const mayDiscard = presetIn(control.map?.shared?.config)?.name === "cache" || options.autoRecoverMs > 0;
    if (shards.length > 0 && !mayDiscard) {
      if (!this.#isWaitingForOperator)
        log(
          "error",
          `${shards.length} shards have stopped, because a worker died without a disk: 'crema recover' shows which writes a recovery would discard`,
        );
      this.#isWaitingForOperator = true;
      return;
    }
    const empty = shards.filter(({ lastIndex }) => lastIndex === 0).length;
    log(
      "warn",
      `recovering ${shards.length} shards of a worker that died without a disk; ${empty} ${options.backupTo === "" ? "start empty" : "are refilled from the backup"}`,
    );
    this.#isIncomplete = true;
    await control.recovery.run(lost);
    this.#isIncomplete = false;
  }
}
