/**
 * The way of this node into a cluster: drives the pure founding protocol with calls and a timer until this
 * node has founded or joined. After that it keeps answering others.
 */

import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { CLUSTER_VERSION_FIRST } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { BootNonce, ClusterId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { ClusterMap, MemberIdentity } from "../cluster-map.ts";
import type { ControlPlane } from "../control-plane.ts";
import type { AddressSurvey } from "../seeds/address-survey.ts";
import type { AcceptorState } from "./acceptor.ts";
import { FOUNDING_ANSWER, FOUNDING_MESSAGE } from "./codec.ts";
import { Founding } from "./founding.ts";
import type { Listening } from "./listening.ts";
import type { FoundingAction, FoundingAnswer, FoundingMessage, FoundingSender } from "./messages.ts";
import { NO_DATA_MEMBER } from "./reports.ts";
import { sameSeeds } from "./seed-list.ts";

/** Every release is answered, because a node takes a seed that refuses for a silent one, and would found a second cluster. */
const FOUNDING = defineCall("cluster.founding", {
  since: CLUSTER_VERSION_FIRST,
  request: FOUNDING_MESSAGE,
  response: FOUNDING_ANSWER,
  isRepeatable: true,
});

export interface JoiningParts {
  readonly identity: () => MemberIdentity;
  readonly survey: AddressSurvey;
  readonly options: NodeOptions;
  /** The newest cluster version that this program speaks. */
  readonly speaks: number;
  readonly clock: Clock;
  /** Nothing is founded before it is over. */
  readonly listening: Listening;
  /** @see FoundingStart.mayFound */
  readonly mayFound: () => boolean;
  readonly random: Random;
  readonly calls: Rpc;
  readonly control: ControlPlane;
  /** @see FoundingStart.acceptor */
  readonly acceptor: AcceptorState | undefined;
  /** Resolves once a promise outlives this process; until then nobody is told of it. null in memory mode: at once. */
  readonly keepPromise: ((state: AcceptorState) => Promise<void>) | null;
  /** Members of some cluster that gossip has met, alive: the way in when no seed is of use any more. Asked again each time. */
  readonly members: () => readonly Address[];
  readonly onReport: (report: Extract<FoundingAction, { type: "report" }>) => void;
  /** Rejects if this node must not join through `address`. */
  readonly checkCluster: (address: Address) => Promise<void>;
  /** Throws if this node must not enter the cluster whose `map` it has received from `address`. */
  readonly checkMap: (map: ClusterMap, address: Address) => void;
  /** Rejects if this node must not found a cluster with the node at `address`. null: it may found with any node. */
  readonly checkFounder: ((address: Address) => Promise<void>) | null;
  /**
   * The cluster at `address` took this node in, gave it up before it heard of that, and takes nobody in twice: under
   * this id there is no way in any more.
   */
  readonly onRefusedForEver: (address: Address) => void;
}

export class Joining {
  readonly #parts: JoiningParts;
  readonly #founding: Founding;
  /** Until the start this node does not know what it will say of itself, and only records who speaks to it. */
  #isRunning = false;
  #timer: Timer | null = null;
  /** The processes that have passed `checkFounder`. */
  readonly #founders = new Set<BootNonce>();
  /** The newest promise that is not kept durably yet, and with it all before. */
  #keeping: Promise<void> | null = null;
  #waitingFor = "this node has not started yet";

  constructor(parts: JoiningParts) {
    const { survey, options, listening, mayFound } = parts;
    const { bootstrap, bootstrapExpect, foundingDelayMs, shards, replicationFactor, keyHash } = options;
    const self = founderOf(parts.identity());
    const onlyJoins =
      self.weight === 0 || (survey.seeds.isProvided && bootstrap === "auto" && bootstrapExpect === 0);
    this.#parts = parts;
    this.#founding = new Founding({
      self,
      seeds: survey.seeds,
      options: {
        bootstrap: onlyJoins ? "never" : bootstrap,
        bootstrapExpect,
        foundingDelayMs,
        shardCount: shards === "auto" ? options.shardsMin : shards,
        replicationFactor,
        speaks: parts.speaks,
        ...(keyHash === "crc16" ? { keyHash } : {}),
        ...(options.restoreFrom ? { restores: true } : {}),
      },
      random: parts.random,
      nowMs: parts.clock.nowMs(),
      acceptor: parts.acceptor,
      mayFound: () => listening.isOver && mayFound(),
      onPersist: (state) => this.#keep(state),
    });
    survey.onChange = () => this.drive();
    parts.calls.handle(FOUNDING, (message, from, _timeoutMs, _login, speaks) => {
      const isStranger = parts.control.clusterId === null && message.from.boot !== parts.identity().boot;
      if (isStranger) survey.askedBy(message.from.seeds);
      const isBallot = message.type === "prepare" || message.type === "accept";
      const checked = message.type === "prepare" ? this.#checkFounder(from.address, message.from) : null;
      // Whoever has a say in a founding has listened, too.
      return checked !== null || (isBallot && !listening.isOver)
        ? Promise.all([checked, listening.over]).then(() => this.#answer(message, speaks))
        : this.#answer(message, speaks);
    });
    void listening.over.then(() => this.drive());
  }

  /** What stands between this node and a cluster, for people. */
  get waitingFor(): string {
    const isFirst =
      this.isSeeking && this.#parts.identity().weight === 0 && !this.#waitingFor.includes(NO_DATA_MEMBER);
    const { problems = [], advice = [] } = this.#parts.survey.poller ?? {};
    return [...(isFirst ? [NO_DATA_MEMBER] : []), this.#waitingFor, ...problems, ...advice].join("; ");
  }

  /** This node runs, and knows of no cluster. */
  get isSeeking(): boolean {
    return this.#isRunning && this.#parts.control.clusterId === null && this.#founding.isSeeking;
  }

  /** A member of `clusterId` speaks to this address, though this node has no cluster. @see Founding.spokenTo */
  spokenTo(from: Address, clusterId: ClusterId): void {
    this.#founding.spokenTo(from, clusterId, this.#parts.clock.nowMs());
    this.drive();
  }

  start(): void {
    this.#waitingFor = "this node is checking whether an existing cluster expects a member at its address";
    this.#isRunning = true;
    this.moved();
  }

  /** This node has another address: it says so to whoever asks, and the names of the seeds are looked up now. */
  moved(): void {
    const { survey, control, identity, clock } = this.#parts;
    if (!this.#isRunning) return;
    this.#founding.restart(founderOf(identity()), clock.nowMs());
    survey.start(control.clusterId === null ? "fast" : "slow");
    this.drive();
  }

  close(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  #answer(message: FoundingMessage, speaks: number): FoundingAnswer | Promise<FoundingAnswer> {
    const { control, clock } = this.#parts;
    if (!this.#isRunning)
      throw new CremaError("CREMA_NOT_READY", "this node is starting or closed", { retryable: true });
    const answer = this.#founding.handle(message, control.clusterId, clock.nowMs(), speaks);
    this.drive();
    return this.#keeping === null ? answer : this.#keeping.then(() => answer);
  }

  #keep(state: AcceptorState): void {
    const { keepPromise } = this.#parts;
    if (keepPromise === null) return;
    const keeping = keepPromise(state);
    this.#keeping = keeping;
    void keeping.then(() => {
      if (this.#keeping === keeping) this.#keeping = null;
    });
  }

  /** Takes the next steps. It must be called when the result of `mayFound` may have changed. */
  drive(): void {
    const { clock, control, members } = this.#parts;
    const founding = this.#founding;
    if (!this.#isRunning) return;
    if (control.clusterId !== null) founding.settle();
    if (!founding.done) founding.membersMet(members(), clock.nowMs());
    founding.advance(clock.nowMs());
    const actions = founding.takeActions();
    // What follows from a promise waits for it: our own counts in our own ballot.
    if (this.#keeping === null) this.#act(actions);
    else if (actions.length > 0) void this.#keeping.then(() => this.#act(actions));
    this.#timer?.cancel();
    const delayMs = Math.max(1, founding.nextDeadlineMs() - clock.nowMs());
    if (this.#isRunning && Number.isFinite(delayMs))
      this.#timer = clock.setTimer(delayMs, () => this.drive());
  }

  #act(actions: readonly FoundingAction[]): void {
    const { control, onReport } = this.#parts;
    for (const action of actions) {
      if (!this.#isRunning || control.clusterId !== null) return;
      if (action.type === "call") this.#call(action);
      else if (action.type === "join") void this.#join(action.address);
      else if (action.type === "report") {
        this.#waitingFor = action.message;
        onReport(action);
      } else {
        const { clusterId, voters } = action.value;
        const message = `founding cluster ${clusterId} with ${voters.length === 1 ? "this node alone" : `${voters.length} nodes`}`;
        this.#act([{ type: "report", level: "info", message }]);
        control.found(action.value);
      }
    }
  }

  #call({ to, message, needs }: Extract<FoundingAction, { type: "call" }>): void {
    const { calls, clock } = this.#parts;
    const failed = (error: unknown): void => {
      this.#founding.onFailure(to, error instanceof Error ? error.message : String(error), clock.nowMs());
      this.drive();
    };
    calls.callAddress(to.address, FOUNDING, message, { needs }).then(({ value, self, speaks }) => {
      const answered = (): void => {
        this.#founding.onAnswer(to, value, self, clock.nowMs(), speaks);
        this.drive();
      };
      const { identity, seeds, mayFound } = value.from;
      const checked =
        value.type === "none" && mayFound ? this.#checkFounder(to.address, { ...identity, seeds }) : null;
      if (checked === null) answered();
      else checked.then(answered, failed);
    }, failed);
  }

  /**
   * Checks a process with which this node could found a cluster. Returns null if there is nothing to check. A node that has promised
   * a ballot may be among its voters, and must not end any more.
   */
  #checkFounder(
    address: Address,
    { boot, seeds }: Pick<FoundingSender, "boot" | "seeds">,
  ): Promise<void> | null {
    const { checkFounder, identity, survey } = this.#parts;
    if (checkFounder === null || boot === identity().boot || this.#founders.has(boot)) return null;
    if (!this.isSeeking || this.#founding.acceptorState.promised !== null) return null;
    if (!sameSeeds(seeds, survey.seeds.texts)) return null;
    return checkFounder(address).then(() => void this.#founders.add(boot));
  }

  async #join(address: Address): Promise<void> {
    const { checkCluster, checkMap, clock, control, onRefusedForEver } = this.#parts;
    try {
      await checkCluster(address);
      await control.join(address, (map) => checkMap(map, address));
    } catch (error) {
      if (error instanceof CremaError && error.code === "CREMA_REMOVED") onRefusedForEver(address);
      const reason = error instanceof Error ? error.message : String(error);
      this.#waitingFor = `joining through ${formatAddress(address)}: ${reason}`;
      if (control.clusterId === null) this.#founding.joinFailed(reason, clock.nowMs());
    }
    this.drive();
  }
}

/** All founders must build the same map, so a founder leaves out the fields that founding messages do not carry. */
function founderOf({
  nodeId,
  boot,
  address,
  name,
  zone,
  weight,
  respPort,
  httpPort,
}: MemberIdentity): MemberIdentity {
  return { nodeId, boot, address, name, zone, weight, respPort, httpPort };
}
