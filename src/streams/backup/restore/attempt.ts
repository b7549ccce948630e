/** One attempt of the system group's leader to restore or repair shards: its cancellation, and its access to the cluster map. */

import { OBSTACLE, PARTIAL, restoreSetting } from "../../../fleet/cluster/settings/restore-state.ts";
import type { SettingChange, SharedSettings } from "../../../fleet/cluster/settings/shared-settings.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { versionFloor } from "../../../foundation/base/version-floor.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { RestoringNode } from "../eventual-restore.ts";
import type { RestorePoint } from "../history/restore-point.ts";
import { RETRY_TIMEOUT_MS } from "./restore-writer.ts";

const OBSTACLE_CHARACTERS_MAX = 800;

/** Part of the change that completes a restore or refill. */
export const COMPLETED: readonly SettingChange[] = [
  restoreSetting(OBSTACLE, null),
  restoreSetting(PARTIAL, null),
];

export class Attempt {
  readonly node: RestoringNode;
  isClosed = false;

  constructor(node: RestoringNode) {
    this.node = node;
  }

  /** Whether an operator has accepted a result without all keys. */
  get mayBePartial(): boolean {
    return this.node.control.map?.shared?.restore.has(PARTIAL) === true;
  }

  /** Lets the node do other work. Like {@link change}, it rejects once the attempt is closed. */
  async pause(delayMs = 0): Promise<void> {
    const { clock } = this.node;
    await new Promise<void>((resolve) =>
      delayMs === 0 ? clock.defer(resolve) : clock.setTimer(delayMs, resolve),
    );
    this.#throwIfClosed();
  }

  async change(compute: (settings: SharedSettings) => readonly SettingChange[]): Promise<void> {
    await this.node.control.settings.change((settings) => {
      this.#throwIfClosed();
      return compute(settings);
    }, RETRY_TIMEOUT_MS);
  }

  /** Returns a version above those of the backup and of all replicas, whose versions a recovery moves far ahead. */
  async versionFloor(point: RestorePoint | undefined): Promise<number> {
    const replicas = [...(await this.node.usages()).values()].flatMap(({ shards }) => [...shards.values()]);
    const own = versionFloor(replicas.reduce((highest, { revision }) => Math.max(highest, revision), 0));
    return point === undefined
      ? own
      : Math.max(own, versionFloor(point.revision, this.node.clock.wallMs() - point.asOfMs));
  }

  /** Shows `obstacle` in the readiness of all nodes; null removes it. */
  async report(obstacle: string | null): Promise<void> {
    const value = obstacle && binaryFromText(obstacle.slice(0, OBSTACLE_CHARACTERS_MAX));
    if ((this.node.control.map?.shared?.restore.get(OBSTACLE) ?? null) !== value)
      await this.change(() => [restoreSetting(OBSTACLE, value)]);
  }

  #throwIfClosed(): void {
    if (this.isClosed) throw new CremaError("CREMA_CLOSED", "the restore was stopped");
  }
}
