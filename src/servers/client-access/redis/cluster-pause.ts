/**
 * Implements `CLIENT PAUSE` for all members. The pause is a shared setting, so concurrent pauses are ordered, and a node that
 * joins or restarts obeys it too. Its end is a time on the median wall clock of the members, which each node converts into a
 * timer of its own. A pause therefore ends without a majority, and without the member that began it.
 */

import { restoreSetting } from "../../../fleet/cluster/settings/restore-state.ts";
import type { SharedSettings } from "../../../fleet/cluster/settings/shared-settings.ts";
import { type Member, otherMembers } from "../../../fleet/member/member.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { PauseMode, ServedClientsApi } from "../../admin/member-clients-api.ts";

/** The value of this setting is the mode and the end, separated by a comma. */
const SETTING = "client-pause";
const METHOD_SETTLE = "node.settle-pause";

export interface PausingMember extends Member {
  readonly clockSkew: { readonly skewMs: number };
}

export class ClusterPause {
  readonly #node: PausingMember;
  readonly #calls: Rpc;
  readonly #served: () => ServedClientsApi | null;

  constructor(node: PausingMember, calls: Rpc, served: () => ServedClientsApi | null) {
    this.#node = node;
    this.#calls = calls;
    this.#served = served;
    calls.handle(METHOD_SETTLE, (version) => this.#settle(Number(version)));
  }

  /** Passes the cluster's pause to the Redis server. Call it with each new cluster map. */
  apply(): void {
    const { mode, untilMs } = pauseIn(this.#node.control.map?.shared);
    this.#served()?.setPause(mode, untilMs - this.#clusterTimeMs());
  }

  /** As in Redis, a pause during another one results in the later end and the stricter mode. */
  async begin(mode: PauseMode, forMs: number): Promise<void> {
    const { control, options, gossip, nodeId } = this.#node;
    await control.settings.change((settings) => {
      const nowMs = this.#clusterTimeMs();
      const present = pauseIn(settings);
      const strictest = present.untilMs > nowMs && present.mode === "all" ? "all" : mode;
      return [restoreSetting(SETTING, `${strictest},${Math.max(present.untilMs, Math.ceil(nowMs + forMs))}`)];
    }, options.requestTimeoutMs);
    const version = control.map?.shared?.version ?? 0;
    const running = otherMembers(this.#node).filter((node) =>
      ["alive", "suspect"].includes(gossip.member(node)?.state ?? "dead"),
    );
    const settled = await Promise.all([
      this.#settle(version),
      ...running.map((node) => this.#ask(node, version)),
    ]);
    const unsettled = [nodeId, ...running].filter((_, at) => !settled[at]);
    if (unsettled.length === 0) return;
    const message = `the pause has begun, but writes may still run on node ${unsettled.join(", ")}`;
    throw new CremaError("CREMA_TIMEOUT", message, { ambiguous: true });
  }

  async end(): Promise<void> {
    const { control, options } = this.#node;
    await control.settings.change(() => [restoreSetting(SETTING, null)], options.requestTimeoutMs);
  }

  /** Resolves with true once this node has the settings of `version` and no running write, and with false after a timeout. */
  #settle(version: number): Promise<boolean> {
    const { control, options } = this.#node;
    return this.#node.waitFor(
      () => (control.map?.shared?.version ?? 0) >= version && this.#served()?.isPausePending() !== true,
      options.requestTimeoutMs,
    );
  }

  async #ask(node: NodeId, version: number): Promise<boolean> {
    const options = { timeoutMs: this.#node.options.requestTimeoutMs, needs: SINCE.clientPause };
    try {
      return (await this.#calls.call(node, METHOD_SETTLE, version, options)) === true;
    } catch (error) {
      if (error instanceof CremaError) return false;
      throw error;
    }
  }

  #clusterTimeMs(): number {
    return this.#node.clock.wallMs() - this.#node.clockSkew.skewMs;
  }
}

function pauseIn(settings: SharedSettings | undefined): { mode: PauseMode; untilMs: number } {
  const [mode, untilMs = 0] = settings?.restore.get(SETTING)?.split(",") ?? [];
  return { mode: mode === "all" ? mode : "write", untilMs: Number(untilMs) };
}
