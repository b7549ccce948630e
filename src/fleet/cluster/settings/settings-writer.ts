/**
 * Changes the shared settings by compare-and-set: a change is computed from this node's copy, and computed again if the system group
 * has a newer one. It is complete when every member that gossip considers alive has the result.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import type { ClusterMap } from "../cluster-map.ts";
import type { MapSpread } from "../map-spread.ts";
import type { SystemGroup } from "../system-group.ts";
import {
  NO_SHARED_SETTINGS,
  type SettingChange,
  type SharedSettings,
  sizeRefusal,
} from "./shared-settings.ts";

const POLL_MS = 10;

export interface SettingsWriterDeps {
  readonly clock: Clock;
  readonly system: Pick<SystemGroup, "propose">;
  readonly spread: Pick<MapSpread, "ask" | "deliver">;
  /** Returns the cluster map. Throws CREMA_NOT_READY while the node has none. */
  readonly map: () => ClusterMap;
}

export class SettingsWriter {
  readonly #deps: SettingsWriterDeps;

  constructor(deps: SettingsWriterDeps) {
    this.#deps = deps;
  }

  /**
   * Commits what `compute` returns, which may be called several times. Resolves with the members that have not confirmed the change;
   * they fetch it when they can. Rejects with what `compute` throws, `RangeError` above the size limit, CREMA_NOT_READY,
   * CREMA_NO_LEADER or CREMA_TIMEOUT.
   */
  async change(
    compute: (settings: SharedSettings) => readonly SettingChange[],
    timeoutMs: number,
  ): Promise<readonly NodeId[]> {
    const { clock, system, spread, map } = this.#deps;
    const deadlineMs = clock.nowMs() + timeoutMs;
    for (;;) {
      const { shared = NO_SHARED_SETTINGS } = map();
      const changes = compute(shared);
      const tooLarge = sizeRefusal(changes);
      if (tooLarge !== null) throw new RangeError(tooLarge);
      const result = await system.propose(
        { type: "change-shared", basedOn: shared.version, changes },
        Math.max(1, deadlineMs - clock.nowMs()),
      );
      if (result.type === "applied") {
        await this.#waitForMap(({ version: known }) => known >= result.version, deadlineMs);
        return spread.deliver(map());
      }
      if (result.reason !== "map-changed") throw new RangeError(result.message);
      await this.#waitForMap((known) => (known.shared?.version ?? 0) > shared.version, deadlineMs);
    }
  }

  async #waitForMap(isNewEnough: (map: ClusterMap) => boolean, deadlineMs: number): Promise<void> {
    const { clock, spread, map } = this.#deps;
    while (!isNewEnough(map())) {
      if (clock.nowMs() >= deadlineMs)
        throw new CremaError("CREMA_TIMEOUT", "this node has not received the newest settings", {
          retryable: true,
          ambiguous: true,
        });
      await sleep(clock, POLL_MS);
      if (!isNewEnough(map())) spread.ask();
    }
  }
}
