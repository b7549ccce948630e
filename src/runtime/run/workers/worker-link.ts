/** A worker's end of the IPC channel to the parent, through which its node and servers reach the other workers. */
// @public
import { randomBytes } from "node:crypto";
import type { Server, Socket } from "node:net";
import { storedMachineId } from "../../../consensus/disk/worker-folders.ts";
import type { Address } from "../../../foundation/base/address.ts";
import { assert } from "../../../foundation/base/assert.ts";
import { type NodeId, nodeId } from "../../../foundation/base/ids.ts";
import type { ShutdownStep, WorkerContext } from "../../../foundation/ports/worker.ts";
import { PendingCalls } from "../../../foundation/scheduler/pending-calls.ts";
import type { OtherWorkers, WorkerAnswers, WorkerCalls } from "../../../servers/admin/other-workers.ts";
import { listen } from "../../../servers/redis/listen.ts";
import type { Launch, MachineState, ToParent, ToWorker } from "./messages.ts";

/** The timeout for the other workers to release their clients, beyond the time that their drain may take. */
const CLOSE_MS = 5_000;

export type Order = "stop" | "stopForGood" | "leave" | "retire";

export class WorkerLink implements WorkerContext, OtherWorkers {
  readonly launch: Launch;
  readonly send: (message: ToParent) => void;
  machineState: MachineState = {
    notReadyReason: "the workers are starting",
    notServingReason: "the workers are starting",
    problems: [],
    running: 0,
    gaveWay: null,
    lost: [],
  };
  onMachineState: () => void = () => {};
  onOrder: (order: Order) => void = () => {};
  /** The time that {@link together} waits beyond {@link CLOSE_MS}. */
  drainTimeoutMs = 0;
  readonly stopConsent = {
    isUnanimous: false,
    report: (mayStop: boolean): void => this.send({ type: "consent", mayStop }),
  };
  #machine: NodeId | null;
  /** The ports that wait for {@link openPorts}, or null once they are open. */
  #deferred: (() => Promise<unknown>)[] | null;
  readonly #handlers = new Map<string, (params: never) => unknown>();
  readonly #calls = new PendingCalls<(answers: WorkerAnswers<never>) => void>();
  readonly #steps = new Map<ShutdownStep, () => void>();

  constructor(launch: Launch, send: (message: ToParent) => void) {
    this.launch = launch;
    this.send = send;
    this.#machine = launch.machine;
    this.#deferred = launch.listens === "at-once" ? null : [];
  }

  get machine(): NodeId {
    assert(this.#machine !== null, "the machine is identified before its node is created");
    return this.#machine;
  }

  get number(): number {
    return this.launch.number;
  }

  get count(): number {
    return this.launch.count;
  }

  get joinsSiblings(): boolean {
    return this.launch.joinsSiblings;
  }

  get restarts(): number {
    return this.launch.restarts;
  }

  get runId(): string {
    return this.launch.runId;
  }

  get counts(): OtherWorkers["counts"] {
    return { wanted: this.count, running: this.machineState.running };
  }

  get isListening(): boolean {
    return this.#deferred === null;
  }

  /** Loads or generates the machine id. `dataDir` must be locked by this process, and is null in memory mode. */
  async identifyMachine(dataDir: string | null): Promise<void> {
    const drawn = nodeId(randomBytes(8).toString("hex"));
    this.#machine ??= dataDir === null ? drawn : await storedMachineId(dataDir, drawn);
  }

  /** Listens on a port that all workers share, now or at {@link openPorts}. */
  readonly listen = async (server: Server, wanted: Address, flag: string): Promise<Address> => {
    closeSurplusConnections(server);
    if (this.#deferred === null) return listen(server, wanted, flag);
    this.#deferred.push(() => listen(server, wanted, flag));
    return wanted;
  };

  async openPorts(): Promise<void> {
    await Promise.all(this.#deferred?.map((open) => open()) ?? []);
    this.#deferred = null;
  }

  together(step: ShutdownStep): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.drainTimeoutMs + CLOSE_MS);
      this.#steps.set(step, () => {
        clearTimeout(timer);
        resolve();
      });
      this.send({ type: "reached", step });
    });
  }

  ask<Name extends keyof WorkerCalls>(
    name: Name,
    params: WorkerCalls[Name][0],
    to: "others" | "all" | number = "others",
  ): Promise<WorkerAnswers<WorkerCalls[Name][1]>> {
    const id = this.#calls.nextId();
    this.send({ type: "ask", id, to, name, params });
    return new Promise((resolve) => this.#calls.add(id, resolve));
  }

  handle(name: keyof WorkerCalls, handler: (params: never) => unknown): void {
    this.#handlers.set(name, handler);
  }

  receive(message: ToWorker): void {
    switch (message.type) {
      case "machine":
        this.machineState = message.state;
        this.onMachineState();
        return;
      case "stop-agreed":
        this.stopConsent.isUnanimous = true;
        return;
      case "proceed":
        this.#steps.get(message.step)?.();
        return;
      case "question":
        void this.#answer(message);
        return;
      case "answers":
        this.#calls.take(message.id)?.(message.answers as WorkerAnswers<never>);
        return;
      default:
        this.onOrder(message.type);
    }
  }

  async #answer({ id, name, params }: Extract<ToWorker, { type: "question" }>): Promise<void> {
    this.send({ type: "answer", id, result: await this.#handlers.get(name)?.(params as never) });
  }
}

/**
 * Closes connections beyond `server.maxConnections`. `node:cluster` would instead return them to the parent, which offers them to
 * the workers again and again while the client waits.
 */
export function closeSurplusConnections(server: Server): void {
  const limit = server.maxConnections;
  if (!Number.isFinite(limit)) return;
  server.maxConnections = Number.POSITIVE_INFINITY;
  let open = 0;
  server.on("connection", (socket: Socket) => {
    if (open >= limit) {
      socket.destroy();
      return;
    }
    open++;
    socket.once("close", () => open--);
  });
}
