/** A node that runs as one worker of its machine: it reports to the parent, and follows the parent's commands. */
// @public

import { canBeSpared } from "../../../control/node/lifecycle/leave-check.ts";
import { handOverReplicas } from "../../../control/node/lifecycle/retirement.ts";
import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import type { NodeMetrics } from "../../../servers/admin/status.ts";
import { inheritFiles } from "../accepted-files.ts";
import { RunningNode, type RunningNodeHooks } from "../running-node.ts";
import type { WorkerState } from "./messages.ts";
import type { WorkerLink } from "./worker-link.ts";

const POLL_MS = 100;
const REPORT_EVERY_MS = 1_000;
/** A member that is not ready by then accepts connections anyway: the cluster may be waiting for an operator. */
const READY_WAIT_MS = 2_000;

const isServing = ({ control, lifecycle }: Member): boolean => control.isListed && !lifecycle.isEnding;

export class RunningWorker {
  readonly #link: WorkerLink;
  readonly #running: RunningNode;
  #isEnding = false;
  #reported = { text: "", atMs: 0 };

  private constructor(link: WorkerLink, running: RunningNode) {
    this.#link = link;
    this.#running = running;
    link.drainTimeoutMs = running.node.options.drainTimeoutMs;
    link.onMachineState = () => this.#followMachine();
    running.events.add(({ type }) => {
      if (type === "leaving" || type === "stopping") link.send({ type });
      if (type === "ready" || type === "not-ready" || type === "map-changed") this.#report();
    });
    setInterval(() => this.#report(), POLL_MS).unref();
    this.#report();
  }

  /** Resolves once the worker is a member. */
  static async open(link: WorkerLink, hooks: RunningNodeHooks): Promise<RunningWorker> {
    inheritFiles(link.launch.files ?? {}, (files) => link.send({ type: "files", files }));
    let created: RunningWorker | undefined;
    const onCreated = (running: RunningNode): RunningWorker => {
      created ??= new RunningWorker(link, running);
      return created;
    };
    return onCreated(await RunningNode.open(link.launch.options, { ...hooks, worker: link, onCreated }));
  }

  replicaGauges(): NodeMetrics["gauges"] {
    return this.#running.node.replicaGauges();
  }

  /** Begins to accept connections, unless it does already or only hands over its data. */
  async serve(): Promise<void> {
    const running = this.#running;
    this.#followMachine();
    if (this.#link.launch.listens !== "when-ready") return;
    await running.node.waitFor(() => running.node.notReadyReason() === null, READY_WAIT_MS);
    // The cluster's settings have been applied since the first copy, and may hide values that were set on this machine.
    await running.servers.copySettings();
    if (running.node.lifecycle.isEnding) return;
    await this.#link.openPorts();
    this.#report();
  }

  /** Stops the worker, and resolves when it has closed. */
  stop(): Promise<void> {
    this.#isEnding = true;
    return this.#running.shutdown.stop();
  }

  /** Stops the worker of a machine that never returns, and resolves when it has closed. */
  stopForGood(): Promise<void> {
    this.#isEnding = true;
    return this.#running.shutdown.stopForGood();
  }

  /** Leaves with its machine, and resolves when it has closed. */
  leave(): Promise<void> {
    this.#isEnding = true;
    return this.#running.shutdown.leaveAsAsked();
  }

  /** Leaves alone. Resolves with false if it was told to stop or leave meanwhile, and with true when it has closed. */
  async retire(): Promise<boolean> {
    const running = this.#running;
    // A worker that had left before its folder was removed comes back under a new id, and leaves again.
    do {
      await running.node.waitFor(() => this.#isEnding || isServing(running.node), Number.POSITIVE_INFINITY);
      if (this.#isEnding) return false;
    } while (!(await handOverReplicas(running.node)));
    const { node } = running;
    await this.leave();
    if (node.shutdown.hasHandedOver) this.#link.send({ type: "left" });
    return true;
  }

  #followMachine(): void {
    const { node } = this.#running;
    const { gaveWay, lost } = this.#link.machineState;
    if (this.#link.number > 1) node.otherClusters.bar("worker", gaveWay);
    node.lostWorkers.follow(lost);
  }

  #report(): void {
    const state = this.#state();
    const text = JSON.stringify(state);
    const atMs = performance.now();
    if (text === this.#reported.text && atMs - this.#reported.atMs < REPORT_EVERY_MS) return;
    this.#reported = { text, atMs };
    this.#link.send({ type: "state", state });
  }

  #state(): WorkerState {
    const { node } = this.#running;
    const { map } = node.control;
    const member = map === null ? null : findMember(map, node.nodeId);
    return {
      machine: this.#link.machine,
      nodeId: node.nodeId,
      clusterId: node.clusterId,
      address: formatAddress(node.address),
      boundPort: node.boundPort,
      membership:
        member === null ? "none" : member.worker?.machine === this.#link.machine ? "named" : "unnamed",
      isListening: this.#link.isListening,
      notReadyReason: node.notReadyReason(),
      notServingReason: node.notServingReason(),
      canBeSpared: canBeSpared(node),
      gaveWay: node.otherClusters.machineRefusal,
    };
  }
}
