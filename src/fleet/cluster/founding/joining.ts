/**
 * The way of this node into a cluster: drives the pure founding protocol with calls and a timer until this
 * node has founded or joined. After that it keeps answering others.
 */

import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { CLUSTER_VERSION_FIRST } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { BootNonce, ClusterId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { KeyHashName } from "../../../foundation/base/slots.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { ClusterMap, MemberIdentity } from "../cluster-map.ts";
import type { ControlPlane } from "../control-plane.ts";
import type { AddressSurvey } from "../seeds/address-survey.ts";
import { FOUNDING_ANSWER, FOUNDING_MESSAGE } from "./codec.ts";
import {
  type AcceptorState,
  Founding,
  type FoundingAction,
  type FoundingMessage,
  type FoundingOptions,
} from "./founding.ts";
import type { Listening } from "./listening.ts";
import type { FoundingAnswer, FoundingSender } from "./messages.ts";
import { NO_DATA_MEMBER } from "./reports.ts";
import { sameSeeds } from "./seed-list.ts";

/** Every release is answered, because a node takes a seed that refuses for a silent one, and would found a second cluster. */
const FOUNDING = defineCall("cluster.founding", {
  since: CLUSTER_VERSION_FIRST,
  request: FOUNDING_MESSAGE,
  response: FOUNDING_ANSWER,
  isRepeatable: true,
});

export type JoiningReport =
  | { readonly type: "seed-unreachable" | "seed-reachable"; readonly seed: Address; readonly reason: string }
  | { readonly type: "log"; readonly level: "info" | "warn"; readonly message: string };

export interface JoiningParts {
  readonly identity: () => MemberIdentity;
  readonly survey: AddressSurvey;
  readonly options: {
    readonly bootstrap: FoundingOptions["bootstrap"];
    readonly bootstrapExpect: number;
    readonly foundingDelayMs: number;
    readonly shards: number;
    readonly keyHash: KeyHashName;
    readonly restoreFrom?: string;
    readonly replicationFactor: number;
  };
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
  /** What an earlier life of this node promised; null: nothing. */
  readonly acceptor: AcceptorState | null;
  /** Resolves once a promise outlives this process; until then nobody is told of it. null in memory mode: at once. */
  readonly keepPromise: ((state: AcceptorState) => Promise<void>) | null;
  /** Members of some cluster that gossip has met, alive: the way in when no seed is of use any more. Asked again each time. */
  readonly members: () => readonly Address[];
  readonly onReport: (report: JoiningReport) => void;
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

/** A member of a cluster that spoke to this address. */
interface Speaker {
  readonly from: Address;
  readonly clusterId: ClusterId;
}

/** More are of no use: one that answers is enough. */
const SPEAKERS_MAX = 8;

export class Joining {
  readonly #parts: JoiningParts;
  /** By address, the first ones. */
  readonly #speakers = new Map<string, Speaker>();
  /** null before the start: until then this node does not know what it will say of itself. */
  #founding: Founding | null = null;
  #timer: Timer | null = null;
  #joining = false;
  #membersTried = 0;
  /** The processes that have passed `checkFounder`. */
  readonly #founders = new Set<BootNonce>();
  /** The newest promise that is not kept durably yet, and with it all before. */
  #keeping: Promise<void> | null = null;
  #closed = false;
  #waitingFor = "this node has not started yet";

  constructor(parts: JoiningParts) {
    this.#parts = parts;
    parts.survey.onSeeds = (isByProviders) => (isByProviders ? this.#listed() : this.#renew());
    parts.survey.onResolved = (seed, addresses) => {
      this.#founding?.seedsResolved(seed, addresses, parts.clock.nowMs());
      this.drive();
    };
    parts.calls.handle(FOUNDING, (message, from, _timeoutMs, _login, speaks) => {
      const { listening } = parts;
      const isStranger = parts.control.clusterId === null && message.from.boot !== parts.identity().boot;
      if (isStranger) parts.survey.askedBy(message.from.seeds);
      const isBallot = message.type === "prepare" || message.type === "accept";
      const checked = message.type === "prepare" ? this.#checkFounder(from.address, message.from) : null;
      // Whoever has a say in a founding has listened, too.
      return checked !== null || (isBallot && !listening.isOver)
        ? Promise.all([checked, listening.over]).then(() => this.#answer(message, speaks))
        : this.#answer(message, speaks);
    });
    void parts.listening.over.then(() => this.drive());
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
    return !this.#closed && this.#parts.control.clusterId === null && this.#founding?.isSeeking === true;
  }

  /** A member of `clusterId` speaks to this address, though this node has no cluster. @see Founding.spokenTo */
  spokenTo(from: Address, clusterId: ClusterId): void {
    if (this.#parts.control.clusterId !== null || this.#closed) return;
    const key = formatAddress(from);
    if (this.#speakers.has(key) || this.#speakers.size >= SPEAKERS_MAX) return;
    this.#speakers.set(key, { from, clusterId });
    this.#founding?.spokenTo(from, clusterId, this.#parts.clock.nowMs());
    this.drive();
  }

  start(): void {
    this.#waitingFor = "this node is checking whether an existing cluster expects a member at its address";
    this.#founding = this.#newFounding();
    this.#parts.survey.start(this.#parts.control.clusterId === null ? "fast" : "slow");
    this.drive();
  }

  /** This node has another address: it says so to whoever asks, and the names of the seeds are looked up now. */
  moved(): void {
    if (this.#founding === null || this.#closed) return;
    this.#parts.survey.start(this.#parts.control.clusterId === null ? "fast" : "slow");
    this.#renew();
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  /** Begins again with the present seeds and address, unless this node belongs to a cluster already. */
  #renew(): void {
    if (this.#parts.control.clusterId !== null || this.#founding === null) return;
    this.#founding = this.#newFounding();
    this.drive();
  }

  #listed(): void {
    const { survey, clock } = this.#parts;
    this.#founding?.seedsListed(survey.seeds, survey.poller?.isComplete !== false, clock.nowMs());
    this.drive();
  }

  #answer(message: FoundingMessage, speaks: number): FoundingAnswer | Promise<FoundingAnswer> {
    const { control, clock } = this.#parts;
    if (this.#founding === null || this.#closed)
      throw new CremaError("CREMA_NOT_READY", "this node is starting or closed", { retryable: true });
    const answer = this.#founding.handle(message, control.clusterId, clock.nowMs(), speaks);
    this.drive();
    return this.#keeping === null ? answer : this.#keeping.then(() => answer);
  }

  #newFounding(): Founding {
    const { identity, options, speaks, random, clock, survey, listening, mayFound } = this.#parts;
    const { bootstrap, bootstrapExpect, foundingDelayMs, shards, replicationFactor, keyHash } = options;
    const isProvided = survey.poller !== null;
    // All founders must build the same map, so this node leaves out the fields that founding messages do not carry.
    const { nodeId, boot, address, name, zone, weight, respPort, httpPort } = identity();
    const onlyJoins = weight === 0 || (isProvided && bootstrap === "auto" && bootstrapExpect === 0);
    const acceptor = this.#founding?.acceptorState ?? this.#parts.acceptor;
    const founding = new Founding({
      self: { nodeId, boot, address, name, zone, weight, respPort, httpPort },
      seeds: survey.seeds,
      isProvided,
      options: {
        bootstrap: onlyJoins ? "never" : bootstrap,
        bootstrapExpect,
        foundingDelayMs,
        shardCount: shards,
        replicationFactor,
        speaks,
        ...(keyHash === "crc16" ? { keyHash } : {}),
        ...(options.restoreFrom ? { restores: true } : {}),
      },
      random: random.fork(),
      nowMs: clock.nowMs(),
      settled: this.#parts.control.clusterId !== null,
      mayFound: () => listening.isOver && mayFound(),
      onPersist: (state) => this.#keep(state),
      // What was promised under the old list of seeds, or in an earlier life, still binds.
      ...(acceptor === null ? {} : { acceptor }),
    });
    if (survey.poller?.isComplete === true) founding.seedsListed(survey.seeds, true, clock.nowMs());
    for (const { from, clusterId } of this.#speakers.values())
      founding.spokenTo(from, clusterId, clock.nowMs());
    return founding;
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
    const founding = this.#founding;
    if (this.#closed || founding === null) return;
    if (!founding.done) founding.membersMet(this.#parts.members(), this.#parts.clock.nowMs());
    founding.advance(this.#parts.clock.nowMs());
    const actions = founding.takeActions();
    // What follows from a promise waits for it: our own counts in our own ballot.
    if (this.#keeping === null) this.#actAll(founding, actions);
    else if (actions.length > 0) void this.#keeping.then(() => this.#actAll(founding, actions));
    this.#arm();
  }

  /** `founding` has asked for `actions`, and gets the answers to its calls even if it has been replaced since. */
  #actAll(founding: Founding, actions: readonly FoundingAction[]): void {
    for (const action of actions) if (!this.#closed) this.#act(founding, action);
  }

  #arm(): void {
    this.#timer?.cancel();
    this.#timer = null;
    const atMs = this.#founding?.nextDeadlineMs() ?? Number.POSITIVE_INFINITY;
    if (this.#closed || !Number.isFinite(atMs)) return;
    const delayMs = Math.max(1, atMs - this.#parts.clock.nowMs());
    this.#timer = this.#parts.clock.setTimer(delayMs, () => this.drive());
  }

  #act(founding: Founding, action: FoundingAction): void {
    switch (action.type) {
      case "call":
        this.#call(founding, action);
        return;
      case "found":
        this.#found(action.value);
        return;
      case "join":
        void this.#join(action.address);
        return;
      case "report":
        this.#report(action);
    }
  }

  #call(founding: Founding, { id, to, message, needs }: Extract<FoundingAction, { type: "call" }>): void {
    const { calls, clock } = this.#parts;
    const failed = (error: unknown): void => {
      founding.onFailure(id, error instanceof Error ? error.message : String(error), clock.nowMs());
      this.drive();
    };
    calls.callAddress(to, FOUNDING, message, { needs }).then(({ value, self, speaks }) => {
      const answered = (): void => {
        founding.onAnswer(id, value, self, clock.nowMs(), speaks);
        this.drive();
      };
      const { identity, seeds, mayFound } = value.from;
      const checked =
        value.type === "none" && mayFound ? this.#checkFounder(to, { ...identity, seeds }) : null;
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
    const { checkFounder, identity } = this.#parts;
    const founding = this.#founding;
    if (checkFounder === null || boot === identity().boot || this.#founders.has(boot)) return null;
    if (!this.isSeeking || founding?.acceptorState.promised !== null) return null;
    if (!sameSeeds(seeds, founding.seedTexts)) return null;
    return checkFounder(address).then(() => void this.#founders.add(boot));
  }

  #found(value: Parameters<ControlPlane["found"]>[0]): void {
    // A change of address or seeds replaces `#founding`, while a decision or a join of the former one may still be under way.
    if (this.#parts.control.clusterId !== null) return;
    const alone = value.voters.length === 1;
    this.#report({
      type: "report",
      level: "info",
      message: `founding cluster ${value.clusterId} with ${alone ? "this node alone" : `${value.voters.length} nodes`}`,
    });
    this.#parts.control.found(value);
  }

  async #join(address: Address): Promise<void> {
    if (this.#joining || this.#closed) return;
    this.#joining = true;
    try {
      await this.#joinThrough(address);
    } catch (error) {
      if (error instanceof CremaError && error.code === "CREMA_REMOVED")
        this.#parts.onRefusedForEver(address);
      const reason = error instanceof CremaError || error instanceof Error ? error.message : String(error);
      this.#waitingFor = `joining through ${formatAddress(address)}: ${reason}`;
      await this.#joinThroughMember();
      if (this.#parts.control.clusterId === null)
        this.#founding?.joinFailed(reason, this.#parts.clock.nowMs());
    } finally {
      this.#joining = false;
      this.drive();
    }
  }

  /**
   * A seed that told of its cluster may be gone for good before it could take this node in. Whom gossip met through it can do so,
   * too. One of them is tried each time the seed was of no use; only then, for then nothing is founded meanwhile.
   */
  async #joinThroughMember(): Promise<void> {
    const members = this.#parts.members();
    const address = members[this.#membersTried++ % Math.max(1, members.length)];
    if (address === undefined || this.#closed || this.#parts.control.clusterId !== null) return;
    try {
      await this.#joinThrough(address);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#waitingFor = `joining through ${formatAddress(address)}: ${reason}`;
    }
  }

  async #joinThrough(address: Address): Promise<void> {
    const { checkCluster, checkMap, control } = this.#parts;
    await checkCluster(address);
    await control.join(address, (map) => checkMap(map, address));
  }

  #report(report: Extract<FoundingAction, { type: "report" }>): void {
    this.#waitingFor = report.message;
    const { code, seed, level, message } = report;
    if ((code === "seed-unreachable" || code === "seed-reachable") && seed !== undefined) {
      this.#parts.onReport({ type: code, seed, reason: message });
    }
    this.#parts.onReport({ type: "log", level, message });
  }
}
