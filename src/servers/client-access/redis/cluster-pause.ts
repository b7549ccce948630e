/**
 * Implements `CLIENT PAUSE` for all members. The pause is a shared setting, so concurrent pauses are ordered, and a node that
 * joins or restarts obeys it too. Its end is a time on the median wall clock of the members, which each node converts into a
 * timer of its own. A pause therefore ends without a majority, and without the member that began it.
 */
// @public

import { restoreSetting } from "../../../fleet/cluster/settings/restore-state.ts";
import type { SharedSettings } from "../../../fleet/cluster/settings/shared-settings.ts";
import { type Member, otherMembers } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { PauseMode, ServedClientsApi } from "../../admin/member-clients-api.ts";

/** The value of this setting is the mode, the end and the origin, separated by commas. A setting that release 0.6.0 has stored has no origin. */
const SETTING = "client-pause";
const SETTLE = defineQuery("node.settle-pause", {
  request: wire.number,
  response: wire.flag,
});

export interface PausingMember extends Member {
  readonly clockSkew: { readonly skewMs: number };
}

export class ClusterPause {
  readonly #node: PausingMember;
  readonly #served: () => ServedClientsApi | null;
  /** The setting of the pause that was logged last. */
  #logged: string | undefined;

  constructor(node: PausingMember, served: () => ServedClientsApi | null) {
    this.#node = node;
    this.#served = served;
    node.calls.handle(SETTLE, (version) => this.#settle(version));
  }

  /** Passes the cluster's pause to the Redis server. Call it with each new cluster map. */
  apply(): void {
    const { mode, untilMs } = pauseIn(this.#node.control.map?.shared);
    this.#served()?.setPause(mode, untilMs - clusterTimeMs(this.#node));
    const setting = this.#node.control.map?.shared?.restore.get(SETTING);
    if (setting === this.#logged) return;
    this.#logged = setting;
    const description = describePause(this.#node);
    if (description !== null) this.#node.log("warn", description);
    else if (setting === undefined) this.#node.log("info", "the pause of Redis clients was ended");
  }

  /** As in Redis, a pause during another one results in the later end and the stricter mode. */
  async begin(mode: PauseMode, forMs: number, clientAddress: string): Promise<void> {
    const { control, options, gossip, nodeId } = this.#node;
    await control.settings.change((settings) => {
      const nowMs = clusterTimeMs(this.#node);
      const present = pauseIn(settings);
      const strictest = present.untilMs > nowMs && present.mode === "all" ? "all" : mode;
      const own = { untilMs: Math.ceil(nowMs + forMs), origin: `${clientAddress} through node ${nodeId}` };
      const { untilMs, origin } = present.untilMs > own.untilMs ? present : own;
      return [restoreSetting(SETTING, `${strictest},${untilMs},${origin}`)];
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
    const options = { timeoutMs: this.#node.options.requestTimeoutMs };
    return (await this.#node.calls.call(node, SETTLE, version, options).catch(noResponse)) === true;
  }
}

/** Describes the pause that is in force, for the log and the list of problems. Returns null if there is none. */
export function describePause(node: PausingMember): string | null {
  const { mode, untilMs, origin } = pauseIn(node.control.map?.shared);
  const seconds = Math.ceil((untilMs - clusterTimeMs(node)) / 1_000);
  if (untilMs === 0 || seconds <= 0) return null;
  const held = mode === "all" ? "all commands" : "the writes";
  return `CLIENT PAUSE from ${origin} holds back ${held} of Redis clients for another ${seconds} s; 'crema clients --unpause' ends it`;
}

function clusterTimeMs({ clock, clockSkew }: PausingMember): number {
  return clock.wallMs() - clockSkew.skewMs;
}

function pauseIn(settings: SharedSettings | undefined): { mode: PauseMode; untilMs: number; origin: string } {
  const [mode, untilMs = 0, origin = "an unknown client"] = settings?.restore.get(SETTING)?.split(",") ?? [];
  return { mode: mode === "all" ? mode : "write", untilMs: Number(untilMs), origin };
}
