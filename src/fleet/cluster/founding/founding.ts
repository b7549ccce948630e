/**
 * How a node without a cluster comes to one: alone at once, by joining what its seeds know, or by founding together
 * with a majority of the seed list. A pure state machine: calls, look-ups and time go in, actions come out.
 * Two rules must never break: nothing is founded while a seed says that a cluster exists, and nothing is founded
 * without a majority of the seed list behind one value.
 */

import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import { BACKOFF, backoffMs } from "../../../foundation/base/backoff.ts";
import { CLUSTER_VERSION_MIN } from "../../../foundation/base/cluster-version.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { MemberIdentity } from "../cluster-map.ts";
import { type AcceptorState, FoundingAcceptor } from "./acceptor.ts";
import {
  compareBallots,
  type FoundingAction,
  type FoundingAnswer,
  type FoundingMessage,
  type FoundingOptions,
  type FoundingResponder,
  type FoundingSender,
  type FoundingValue,
  isVoterOf,
  newValue,
  type ProbedAddress,
  versionOfMessage,
} from "./messages.ts";
import { FoundingProbes, isUnheard, isVacant } from "./probes.ts";
import { FoundingProposer } from "./proposer.ts";
import { FoundingReports, NO_DATA_MEMBER, whyOnlyJoining } from "./reports.ts";
import { addressesOf, type SeedList, sameSeeds } from "./seed-list.ts";

/** Members met by gossip that are asked; one that has told of a cluster stays among them. */
const MET_MAX = 8;
/** Questions of one kind under way to one address. More are not asked: the driver ends every call in bounded time. */
const OPEN_CALLS_MAX = 16;
/** A founding that goes well is over before this: what it waits for meanwhile is not worth a line. */
const QUIET_MS = 1_000;

export interface FoundingStart {
  readonly self: MemberIdentity;
  /** The survey's list. {@link Founding.advance} must be called after it has changed. */
  readonly seeds: SeedList;
  readonly options: FoundingOptions;
  readonly random: Random;
  readonly nowMs: number;
  /** The promises of an earlier process with the same id. */
  readonly acceptor?: AcceptorState | undefined;
  /** Runs before any answer that depends on the state leaves. Must keep it or throw, or hold back answers and actions. */
  readonly onPersist?: (state: AcceptorState) => void;
  /** Asked before this node founds a cluster or votes for one, unless by force. */
  readonly mayFound: () => boolean;
}

/** `probing` asks the seeds; `joining` waits for the driver's attempt; `settled` belongs to a cluster. */
type Phase = "probing" | "joining" | "settled";

export class Founding {
  readonly #options: FoundingOptions;
  readonly #random: Random;
  readonly #seeds: SeedList;
  readonly #probes: FoundingProbes;
  /** Members of some cluster, met by gossip, at addresses that are no seeds': asked whether it is ours, never counted. */
  readonly #met: FoundingProbes;
  /** The addresses that have spoken to this node. Each counts once, so that one which cannot be asked does not block a founding. */
  readonly #speakers = new Set<string>();
  readonly #acceptor: FoundingAcceptor;
  readonly #reports = new FoundingReports((report) => this.#actions.push(report));
  readonly #mayFound: () => boolean;
  #self: MemberIdentity;
  #sender: FoundingSender;
  #proposer: FoundingProposer;
  #actions: FoundingAction[] = [];
  #phase: Phase = "probing";
  /** An answer from this very process arrived once: the seed list names this node. */
  #named = false;
  #quietUntilMs: number | null;
  #joinAtMs = Number.NEGATIVE_INFINITY;
  #joinsTried = 0;
  /** A decided value without this node among its voters: worth one attempt, after which the seeds are asked again. */
  #announced: FoundingValue | null = null;

  constructor({ self, seeds, options, random, nowMs, acceptor, onPersist, mayFound }: FoundingStart) {
    this.#self = self;
    this.#sender = { nodeId: self.nodeId, boot: self.boot, seeds: seeds.texts };
    this.#options = options;
    this.#random = random;
    this.#seeds = seeds;
    this.#probes = new FoundingProbes(random, nowMs);
    this.#met = new FoundingProbes(random, nowMs);
    this.#acceptor = new FoundingAcceptor(acceptor, onPersist);
    this.#mayFound = mayFound;
    this.#quietUntilMs = nowMs + QUIET_MS;
    this.#proposer = this.#newProposer();
  }

  /** Nothing is left to do here unless `joinFailed` is called: this node founded, joined, or is being admitted. */
  get done(): boolean {
    return this.#phase !== "probing";
  }

  /** No cluster is known, and none has been decided. */
  get isSeeking(): boolean {
    return this.#phase === "probing" && !this.#clusterKnown();
  }

  get acceptorState(): AcceptorState {
    return this.#acceptor.state;
  }

  /** Begins again, because this node's address or fixed seeds have changed. Its promises still bind it. */
  restart(self: MemberIdentity, nowMs: number): void {
    this.#self = self;
    this.#sender = { ...this.#sender, seeds: this.#seeds.texts };
    this.#named = false;
    this.#probes.setAddresses([], nowMs);
    this.#proposer = this.#newProposer();
  }

  /** This node belongs to a cluster: it founds nothing, joins nothing, and only answers. */
  settle(): void {
    this.#phase = "settled";
  }

  /**
   * Gossip knows living members of some cluster at `addresses`, now. Where all seeds came back empty, they alone can tell that
   * the cluster of these seeds lives: one that was given the same list is believed like a seed.
   */
  membersMet(addresses: readonly Address[], nowMs: number): void {
    // An address that has become a seed is answered as a seed, and would stay unheard here.
    const isNoSeed = (address: Address): boolean => this.#probes.get(formatAddress(address)) === null;
    const kept = this.#met.all.filter(
      (each) => each.heard !== null || (isUnheard(each) && isNoSeed(each.address)),
    );
    const added = addresses.filter(
      (address) => isNoSeed(address) && !kept.some((each) => sameAddress(each.address, address)),
    );
    this.#met.setAddresses(
      [...kept.map(({ address }) => address), ...added].slice(0, Math.max(MET_MAX, kept.length)),
      nowMs,
    );
  }

  /**
   * A member of `clusterId` speaks to this address: it knew a node here, or was given the address as its seed. Who would found
   * alone believes it at once, whoever it is, for there is nobody else to ask; who founds with others asks it first.
   */
  spokenTo(from: Address, clusterId: ClusterId, nowMs: number): void {
    const text = formatAddress(from);
    if (this.#phase === "settled" || this.#speakers.has(text) || this.#speakers.size >= MET_MAX) return;
    this.#speakers.add(text);
    const each = this.#met.add(from, nowMs);
    if (!this.#foundsAlone || each.heard !== null) return;
    each.heard = clusterId;
    this.#reports.owned(from, clusterId);
  }

  /** To be called at {@link nextDeadlineMs} at the latest. */
  advance(nowMs: number): void {
    if (this.#phase !== "probing") return;
    if (this.#sender.seeds !== this.#seeds.texts) this.restart(this.#self, nowMs);
    if (this.#options.bootstrap !== "force") {
      this.#probes.setAddresses(this.#seeds.entries.flatMap(addressesOf), nowMs);
      for (const each of [...this.#probes.takeDue(nowMs), ...this.#met.takeDue(nowMs)])
        this.#ask(each, { type: "probe", from: this.#sender });
    } else this.#foundAlone();
    this.#step(nowMs);
  }

  nextDeadlineMs(): number {
    if (this.#phase !== "probing") return Number.POSITIVE_INFINITY;
    const ownMs = this.#clusterKnown() ? this.#joinAtMs : (this.#quietUntilMs ?? Number.POSITIVE_INFINITY);
    return Math.min(this.#probes.nextDueMs, this.#met.nextDueMs, this.#proposer.nextDeadlineMs, ownMs);
  }

  /**
   * `self`: the connection led to this very process. `speaks`: the newest cluster version that this program and the one that answers
   * speak.
   */
  onAnswer(at: ProbedAddress, answer: FoundingAnswer, self: boolean, nowMs: number, speaks: number): void {
    const probes = this.#endCall(at);
    if (probes === null) return;
    const { boot } = answer.from.identity;
    at.speaks = speaks;
    probes.answered(at, answer, self || boot === this.#self.boot, nowMs);
    if (probes === this.#met) {
      if (answer.type === "cluster" && this.#isOurs(answer)) this.#heardOfCluster(at, answer);
    } else if (at.self) this.#named = true;
    else {
      probes.noticed(boot, nowMs);
      if (answer.type === "cluster") this.#heardOfCluster(at, answer);
      if (this.#phase === "probing") this.#proposer.onAnswer(at, answer, nowMs, speaks);
    }
    this.#reportSeeds(at);
    this.#step(nowMs);
  }

  onFailure(at: ProbedAddress, reason: string, nowMs: number): void {
    if (this.#endCall(at) === null) return;
    at.failure = reason;
    // A member without data may be all that was left of its cluster.
    if (at.from?.identity.weight === 0 && isVacant(at)) at.heard = null;
    this.#reportSeeds(at);
    this.#step(nowMs);
  }

  /**
   * Another node asks, whose program speaks cluster versions up to `speaks`. `clusterId`: what this node belongs to by now.
   * Nobody is answered with a value that it could not read, nor with a promise that such a value binds: it would propose another.
   */
  handle(
    message: FoundingMessage,
    clusterId: ClusterId | null,
    nowMs: number,
    speaks: number,
  ): FoundingAnswer {
    // This node founds nothing with an unsupported release.
    const mayFound = this.#options.bootstrap === "auto" && speaks >= CLUSTER_VERSION_MIN;
    const from = { identity: this.#self, seeds: this.#seeds.texts, mayFound };
    const { decided } = this.#acceptor.state;
    if (clusterId !== null) {
      this.settle();
      const value = decided?.clusterId === clusterId ? readableBy(speaks, decided) : null;
      return { type: "cluster", from, clusterId, member: true, value };
    }
    if (this.#phase === "probing" && message.from.boot !== this.#self.boot) {
      this.#probes.noticed(message.from.boot, nowMs);
    }
    const answer = this.#answer(message, from, nowMs, speaks);
    this.#step(nowMs);
    return answer;
  }

  /** A `join` did not work out: on with probing, after a jittered pause that grows. */
  joinFailed(reason: string, nowMs: number): void {
    if (this.#phase !== "joining") return;
    this.#phase = "probing";
    this.#announced = null;
    const pauseMs = backoffMs(BACKOFF.cluster, this.#joinsTried - 1);
    this.#joinAtMs = nowMs + Math.ceil(pauseMs * (0.75 + this.#random.nextFloat() / 2));
    this.#reports.waiting(`a cluster was found but has not admitted this node yet: ${reason}`);
    this.advance(nowMs);
  }

  takeActions(): FoundingAction[] {
    const actions = this.#actions;
    this.#actions = [];
    return actions;
  }

  #newProposer(): FoundingProposer {
    return new FoundingProposer({
      self: this.#self,
      sender: this.#sender,
      seeds: this.#seeds,
      probes: this.#probes,
      acceptor: this.#acceptor,
      options: this.#options,
      random: this.#random,
      ask: (at, message) => this.#ask(at, message),
      onDecided: (value) => this.#learn(value),
    });
  }

  #answer(message: FoundingMessage, from: FoundingResponder, nowMs: number, speaks: number): FoundingAnswer {
    if (message.type === "decided") this.#learn(message.value);
    const { decided, promised, accepted } = this.#acceptor.state;
    if (decided !== null) {
      const value = readableBy(speaks, decided);
      return { type: "cluster", from, clusterId: decided.clusterId, member: false, value };
    }
    if (message.type === "probe" || message.type === "decided") return { type: "none", from };
    if (!from.mayFound) return { type: "refused", from, reason: "never", promised };
    if (!sameSeeds(message.from.seeds, this.#seeds.texts)) {
      return { type: "refused", from, reason: "seeds", promised };
    }
    if (this.#phase !== "probing" || this.#clusterKnown() || !this.#mayFound()) {
      return { type: "refused", from, reason: "heard", promised };
    }
    if (message.type === "prepare" && accepted !== null && readableBy(speaks, accepted.value) === null) {
      return { type: "refused", from, reason: "heard", promised };
    }
    const { ballot } = message;
    const agreed =
      message.type === "prepare"
        ? this.#acceptor.prepare(ballot)
        : this.#acceptor.accept(ballot, message.value);
    if (!agreed) return { type: "refused", from, reason: "ballot", promised };
    if (promised === null || compareBallots(ballot, promised) > 0 || message.type === "accept") {
      if (ballot.nodeId !== this.#self.nodeId) this.#proposer.holdBack(ballot, nowMs);
    }
    if (message.type === "accept") return { type: "accepted", from, ballot };
    return { type: "promised", from, ballot, accepted: this.#acceptor.state.accepted };
  }

  /** All that can follow from what is known now. */
  #step(nowMs: number): void {
    if (this.#phase !== "probing") return;
    if (nowMs >= (this.#quietUntilMs ?? nowMs)) this.#quietUntilMs = null;
    if (!this.#clusterKnown() && !this.#met.all.some(isUnheard)) this.#propose(nowMs);
    if (!this.#clusterKnown()) return;
    this.#proposer.stop();
    this.#enter(nowMs);
  }

  #propose(nowMs: number): void {
    const isAuto = this.#options.bootstrap === "auto";
    // A value that this node has accepted may be decided elsewhere.
    const isAlone = isAuto && this.#seeds.isEmpty && this.#acceptor.state.accepted === null;
    const isFounder = isAlone || (isAuto && this.#named);
    if (isFounder && !this.#mayFound()) this.#proposer.stop();
    else if (isAlone) this.#foundAlone();
    else {
      if (isFounder) this.#proposer.step(nowMs);
      if (this.#clusterKnown()) return;
      if (isFounder) this.#reports.mismatches(this.#proposer.mismatches(nowMs), this.#seeds.texts);
      const onlyJoining =
        this.#self.weight === 0 ? NO_DATA_MEMBER : whyOnlyJoining(this.#seeds, this.#options);
      const obstacle = isFounder ? this.#proposer.obstacle(nowMs) : onlyJoining;
      if (obstacle !== null && this.#quietUntilMs === null) this.#reports.waiting(`waiting: ${obstacle}`);
    }
  }

  /** No other process has a say in what this one founds. */
  get #foundsAlone(): boolean {
    if (this.#seeds.isEmpty) return true;
    return this.#named && Math.max(this.#seeds.slotCount, this.#options.bootstrapExpect) === 1;
  }

  /** Whether the cluster of a member that is no seed is that of this node's seeds. Addresses are used again by other fleets. */
  #isOurs({ from: { seeds }, clusterId }: Extract<FoundingAnswer, { type: "cluster" }>): boolean {
    if (this.#foundsAlone || sameSeeds(seeds, this.#seeds.texts)) return true;
    if (this.#witnesses().some(({ heard }) => heard === clusterId)) return true;
    // A node of weight 0 takes no part in a ballot, so its seeds may differ from those of the founders that list it.
    const own = [formatAddress(this.#self.address), ...this.#seeds.texts];
    return this.#self.weight === 0 && seeds.some((seed) => own.includes(seed));
  }

  /** Returns the addresses that have reported this node's cluster, the seeds first. */
  #witnesses(): readonly ProbedAddress[] {
    return [...this.#probes.all, ...this.#met.all].filter(({ heard }) => heard !== null);
  }

  #clusterKnown(): boolean {
    return this.#acceptor.state.decided !== null || this.#announced !== null || this.#witnesses().length > 0;
  }

  /** Founds when the decided value names this node, else joins, one candidate after the other. */
  #enter(nowMs: number): void {
    const { decided } = this.#acceptor.state;
    if (decided !== null) {
      this.settle();
      this.#actions.push({ type: "found", value: decided });
      return;
    }
    if (nowMs < this.#joinAtMs) return;
    const candidates = [...this.#witnesses(), ...(this.#announced?.voters ?? [])].filter(
      ({ address }) => !sameAddress(address, this.#self.address),
    );
    const { address } = candidates[this.#joinsTried % candidates.length] ?? {};
    if (address === undefined) {
      this.#announced = null;
      this.#joinAtMs = nowMs + BACKOFF.cluster.firstMs;
      return;
    }
    this.#joinsTried++;
    this.#phase = "joining";
    this.#actions.push({ type: "join", address });
  }

  #heardOfCluster(at: ProbedAddress, answer: Extract<FoundingAnswer, { type: "cluster" }>): void {
    const { clusterId } = answer;
    const { accepted } = this.#acceptor.state;
    at.heard = clusterId;
    // A word that the accepted value's cluster exists proves that the value was decided.
    const value = answer.value ?? (accepted?.value.clusterId === clusterId ? accepted.value : null);
    if (value !== null && isVoterOf(value, this.#self)) this.#acceptor.decide(value);
  }

  /** A value is decided. Only its voters keep it: a list of voters that this node is not in tells where to join now. */
  #learn(value: FoundingValue): void {
    if (isVoterOf(value, this.#self)) this.#acceptor.decide(value);
    else this.#announced = value;
  }

  /** Decides on a cluster of this node alone, unless an earlier process with its id has decided another one. */
  #foundAlone(): void {
    this.#acceptor.decide(newValue(this.#options, this.#random, [this.#self]));
  }

  /** Reports the seeds that `at` stands for, if it has responded or all their addresses have failed. */
  #reportSeeds(at: ProbedAddress): void {
    for (const entry of this.#seeds.entries) {
      const all = addressesOf(entry).map((address) => this.#probes.get(formatAddress(address)));
      if (all.includes(at) && (at.failure === null || all.every((each) => each?.failure != null)))
        this.#reports.reached(entry.seed, at.failure);
    }
  }

  #ask(to: ProbedAddress, message: FoundingMessage): void {
    if (to.openCalls >= OPEN_CALLS_MAX) return;
    to.openCalls++;
    this.#actions.push({ type: "call", to, message, needs: versionOfMessage(message) });
  }

  /** Returns the table that still has `at`, or null if the result of its call no longer matters. */
  #endCall(at: ProbedAddress): FoundingProbes | null {
    at.openCalls--;
    if (this.#phase === "settled") return null;
    return [this.#probes, this.#met].find((probes) => probes.get(at.text) === at) ?? null;
  }
}

/** `value`, or null for a program that speaks cluster versions up to `speaks` and could not read it. */
function readableBy(speaks: number, value: FoundingValue): FoundingValue | null {
  return value.clusterVersion <= speaks ? value : null;
}
