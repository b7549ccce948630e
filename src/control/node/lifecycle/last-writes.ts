/**
 * Delivers the last acknowledged writes of a stopping node to the change stream's consumers and to the backup. Members that stop together
 * wait for each other twice: until none accepts writes, and until all have delivered, since that needs majorities. The second wait
 * includes members that were just removed, because the final backup is the only place left for their eventual records.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Eventual } from "../../../keyspaces/eventual/eventual.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import type { Router } from "../../../requests/routing/router.ts";
import type { AutomaticBackups } from "../../../streams/backup/automatic-backups.ts";
import type { ChangeServer } from "../../../streams/changes/stream/change-server.ts";
import type { Changes } from "../../../streams/changes/stream/changes.ts";
import { DepartingMembers } from "./departing-members.ts";
import { otherMembers } from "./whole-stop.ts";
import { holdsNothing } from "./without-data.ts";

/** Returns the member's {@link STEPS step}, or null if it is not ending. */
export const STOP_STEP_CALL = defineQuery("node.stop-step", {
  response: wire.nullable(wire.number),
});
const STEPS = Object.freeze({ serving: 0, sealed: 1, delivered: 2 });
const POLL_MS = 20;
/** The steps get at least this time, even if the drain has used up the budget. */
const BUDGET_MS_MIN = 5_000;
/** Writes in flight get this long to be answered, and so do feeds that can resume through another node. */
const SHORT_WAIT_MS = 1_000;

export interface LastWritesDeps extends Member {
  readonly durable: boolean;
  readonly calls: Rpc;
  readonly router: Router;
  readonly eventual: Eventual;
  readonly changes: Changes;
  readonly changeServer: ChangeServer;
  readonly automaticBackups: AutomaticBackups;
}

export class LastWrites {
  /** Whether the whole cluster is stopping, so that no member will go on serving. */
  isClusterStopping = false;
  readonly #node: LastWritesDeps;
  readonly #departing: DepartingMembers;
  #step: number = STEPS.serving;
  #deadlineMs = 0;
  /** Whether the cluster is stopping, and has a backup or consumers. */
  #isFinal = false;
  #streamsEnded: Promise<void> | null = null;

  constructor(node: LastWritesDeps) {
    this.#node = node;
    this.#departing = new DepartingMembers(node);
    node.calls.handle(STOP_STEP_CALL, () => (node.lifecycle.isEnding ? this.#step : null));
  }

  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    if (this.#node.options.backupTo !== "") this.#departing.mapChanged(map, previous);
  }

  /** Sets the deadline of the steps from `untilMs`, the deadline of the stop. Must be called before any step. */
  begin(isClusterStopping: boolean, untilMs: number): void {
    const { clock, options, control, changeServer } = this.#node;
    this.isClusterStopping = isClusterStopping && control.isListed;
    this.#isFinal = this.isClusterStopping && (options.backupTo !== "" || changeServer.isRecording);
    this.#deadlineMs = Math.max(untilMs, clock.nowMs() + Math.min(BUDGET_MS_MIN, options.drainTimeoutMs));
  }

  /** Delivers the last changes to the stream's consumers. Is idempotent, and takes at most half of the remaining time. */
  endStreams(): Promise<void> {
    this.#streamsEnded ??= this.#endStreams();
    return this.#streamsEnded;
  }

  /** Refuses further requests of this node's program, which cannot be ambiguous, and waits for the responses to the accepted ones. */
  async finishRequests(): Promise<void> {
    const node = this.#node;
    const { clock, options, router } = node;
    router.refusal ??= "this node is shutting down";
    const limitMs = Math.min(options.requestTimeoutMs, this.#deadlineMs - clock.nowMs());
    await node.waitFor(() => router.outstanding === 0 || this.#isCutOff, limitMs);
  }

  /**
   * Flushes the final backup. Resolves with the reason of a failure, or null. A node that leaves for good passes `handOver`, which copies its
   * eventual records to other members and resolves with whether they have confirmed them.
   */
  async backUp(handOver?: () => Promise<boolean>): Promise<string | null> {
    const { automaticBackups, control, durable, eventual, log, options } = this.#node;
    const isNeeded = options.backupTo !== "" && options.drainTimeoutMs > 0 && !holdsNothing(this.#node);
    const isSkipped = this.isClusterStopping && automaticBackups.isOnlyProtection && options.backupTo === "";
    let failure = isSkipped ? "the cluster has no location for backups" : null;
    if (isNeeded && control.isListed) {
      eventual.seal();
      failure = await automaticBackups.flush(durable && !this.#isFinal ? "flush" : "final", this.#deadlineMs);
    }
    // A node that the cluster has removed has only eventual records left. Members that are stopping too refuse them.
    const isRemoved = !control.isListed && otherMembers(this.#node).length > 0;
    if (isNeeded && isRemoved && handOver !== undefined && !(await handOver()))
      failure = await automaticBackups.flush("final", this.#deadlineMs);
    if (failure !== null && durable && this.#isCutOff) {
      // The last nodes of a fleet that is stopped one by one always end like this.
      log("warn", `the final backup was not confirmed: ${failure}; the data stays on this node's disk`);
      failure = null;
    }
    await this.#reach(STEPS.delivered, this.#isFinal ? this.#deadlineMs : 0);
    if (isNeeded && this.#isFinal && !durable && failure === null) await automaticBackups.release();
    return failure;
  }

  async #endStreams(): Promise<void> {
    const node = this.#node;
    const { clock, router } = node;
    const halfMs = (this.#deadlineMs - clock.nowMs()) / 2;
    const untilMs = clock.nowMs() + (this.#isFinal ? halfMs : Math.min(halfMs, SHORT_WAIT_MS));
    if (this.isClusterStopping) {
      router.refusal ??= "the cluster is stopping";
      await node.waitFor(() => router.outstanding === 0 || this.#isCutOff, Math.min(halfMs, SHORT_WAIT_MS));
    }
    await this.#reach(STEPS.sealed, untilMs);
    const conditions = [node.changes.finish(), ...(this.#isFinal ? [node.changeServer.finish()] : [])];
    const isDelivered = (): boolean => conditions.every((holds) => holds());
    await node.waitFor(() => isDelivered() || this.#isCutOff, untilMs - clock.nowMs());
    if (this.#isFinal && !isDelivered())
      node.log("warn", "some consumers did not get the end of the change stream");
  }

  /** If the cluster is stopping, waits for the other members to reach `step` too. */
  async #reach(step: number, untilMs: number): Promise<void> {
    const node = this.#node;
    this.#step = step;
    while (this.isClusterStopping && !this.#isCutOff && node.clock.nowMs() < untilMs) {
      const steps = (await askMembers(node, STOP_STEP_CALL, null)).map(([, other]) => other);
      // The members are asked first, because the call to one fails if it is removed meanwhile.
      if (step === STEPS.delivered) steps.push(...(await this.#departing.ask(STOP_STEP_CALL)));
      if (steps.every((other) => other === null || other >= step)) return;
      await node.waitFor(() => false, POLL_MS);
    }
  }

  get #isCutOff(): boolean {
    return this.#node.lifecycle.isClosed || quorumLoss(this.#node, SYSTEM_GROUP) !== null;
  }
}
