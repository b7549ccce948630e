/**
 * How a node without a cluster comes to one: alone at once, by joining what its seeds know, or by founding together
 * with a majority of the seed list. A pure state machine: calls, look-ups and time go in, actions come out.
 * Two rules must never break: nothing is founded while a seed says that a cluster exists, and nothing is founded
 * without a majority of the seed list behind one value.
 */

import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import { BACKOFF, backoffMs } from "../../../foundation/base/backoff.ts";
import { CLUSTER_VERSION_MIN } from "../../../foundation/base/cluster-version.ts";
import { type ClusterId, randomClusterId } from "../../../foundation/base/ids.ts";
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
  versionOfMessage,
} from "./messages.ts";
import { FoundingProbes, isUnheard, isVacant, type ProbedAddress } from "./probes.ts";
import { FoundingProposer } from "./proposer.ts";
import { FoundingReports, NO_DATA_MEMBER, whyOnlyJoining } from "./reports.ts";
import { SeedList, sameSeeds } from "./seed-list.ts";

export { type AcceptorState, EMPTY_ACCEPTOR_STATE } from "./acceptor.ts";

export type {
  FoundingAction,
  FoundingAnswer,
  FoundingMessage,
  FoundingOptions,
  FoundingValue,
} from "./messages.ts";

/** Members met by gossip that are asked; one that has told of a cluster stays among them. */
const MET_MAX = 8;
/** Questions of one kind under way to one address. More are not asked: the driver ends every call in bounded time. */
const OPEN_CALLS_MAX = 16;

export interface FoundingStart {
  readonly self: MemberIdentity;
  /** As configured, parsed. */
  readonly seeds: readonly Address[];
  /** The seeds come from providers: nothing is founded before {@link Founding.seedsListed}. */
  readonly isProvided?: boolean;
  readonly options: FoundingOptions;
  readonly random: Random;
  readonly nowMs: number;
  /** What this node promised before: it must not forget when the seeds change, nor over a restart with the same id. */
  readonly acceptor?: AcceptorState;
  /** Runs before any answer that depends on the state leaves. Must keep it or throw, or hold back answers and actions. */
  readonly onPersist?: (state: AcceptorState) => void;
  /** This node belongs to a cluster since an earlier life: it founds nothing, joins nothing, and only answers. */
  readonly settled?: boolean;
  /** Asked before this node founds a cluster or votes for one, unless by force. Absent: it may, and a lone node founds at once. */
  readonly mayFound?: () => boolean;
}

/** `probing` asks the seeds; `joining` waits for the driver's attempt; `settled` belongs to a cluster. */
type Phase = "probing" | "joining" | "settled";

interface OpenCall {
  readonly at: string;
  readonly type: FoundingMessage["type"];
}

export class Founding {
  readonly #self: MemberIdentity;
  readonly #options: FoundingOptions;
  readonly #random: Random;
  readonly #seeds: SeedList;
  readonly #probes: FoundingProbes;
  /** Members of some cluster, met by gossip, at addresses that are no seeds': asked whether it is ours, never counted. */
  readonly #met: FoundingProbes;
  readonly #acceptor: FoundingAcceptor;
  readonly #proposer: FoundingProposer;
  readonly #reports: FoundingReports;
  readonly #calls = new Map<number, OpenCall>();
  #actions: FoundingAction[] = [];
  #phase: Phase = "probing";
  #lastCallId = 0;
  /** An answer from this very process arrived once: the seed list names this node. */
  #named = false;
  #joinAtMs = Number.NEGATIVE_INFINITY;
  #joinsTried = 0;
  /** A decided value without this node among its voters: worth one attempt, after which the seeds are asked again. */
  #announced: FoundingValue | null = null;
  readonly #mayFound: () => boolean;
  /** Every provider has answered. */
  #isListed: boolean;

  constructor(start: FoundingStart) {
    this.#self = start.self;
    this.#options = start.options;
    this.#random = start.random;
    this.#seeds = new SeedList(start.seeds, start.isProvided === true ? start.options.bootstrapExpect : null);
    this.#isListed = !this.#seeds.isProvided;
    this.#probes = new FoundingProbes(start.random, start.nowMs);
    this.#met = new FoundingProbes(start.random, start.nowMs);
    this.#acceptor = new FoundingAcceptor(start.acceptor, start.onPersist);
    this.#mayFound = (start.options.bootstrap === "force" ? undefined : start.mayFound) ?? (() => true);
    this.#reports = new FoundingReports(start.nowMs, (report) => this.#actions.push(report));
    this.#proposer = new FoundingProposer({
      self: start.self,
      sender: this.#sender,
      seeds: this.#seeds,
      probes: this.#probes,
      acceptor: this.#acceptor,
      options: start.options,
      random: start.random,
      ask: (at, message) => this.#ask(at, message),
      onDecided: (value) => this.#learn(value),
    });
    if (start.settled === true) {
      this.#settle();
    } else if (this.#isAlone && this.#mayFound !== start.mayFound) {
      this.#foundAlone();
    } else {
      this.#probes.setAddresses(this.#seeds.addresses, start.nowMs);
    }
  }

  /** Nothing is left to do here unless `joinFailed` is called: this node founded, joined, or is being admitted. */
  get done(): boolean {
    return this.#phase !== "probing";
  }

  /** No cluster is known, and none has been decided. */
  get isSeeking(): boolean {
    return this.#phase === "probing" && !this.#clusterKnown();
  }

  /** The seed list, as founding messages carry it. */
  get seedTexts(): readonly string[] {
    return this.#seeds.texts;
  }

  /** For a successor of this object, made because the seeds changed. */
  get acceptorState(): AcceptorState {
    return this.#acceptor.state;
  }

  /** The providers list `seeds` now. `isComplete`: each of them has answered at least once. */
  seedsListed(seeds: readonly Address[], isComplete: boolean, nowMs: number): void {
    if (this.#phase === "settled") return;
    this.#seeds.replace(seeds);
    this.#isListed = isComplete;
    // With nobody to probe, no later step would report this.
    if (seeds.length === 0)
      this.#reports.waiting(`waiting: ${whyOnlyJoining(this.#seeds, this.#options, isComplete)}`);
    this.#probes.setAddresses(this.#seeds.addresses, nowMs);
    this.advance(nowMs);
  }

  /** The addresses behind `seed` now. Until a name was looked up once, nothing is founded. */
  seedsResolved(seed: Address, addresses: readonly Address[], nowMs: number): void {
    this.#seeds.resolve(seed, addresses);
    if (this.#phase === "settled") return;
    this.#probes.setAddresses(this.#seeds.addresses, nowMs);
    this.advance(nowMs);
  }

  /**
   * Gossip knows living members of some cluster at `addresses`, now. Where all seeds came back empty, they alone can tell that
   * the cluster of these seeds lives: one that was given the same list is believed like a seed.
   */
  membersMet(addresses: readonly Address[], nowMs: number): void {
    if (this.#phase === "settled") return;
    const asked = new Map<string, Address>();
    // An address that has become a seed is answered as a seed, and would stay unheard here.
    for (const each of this.#met.all)
      if (each.heard !== null || (isUnheard(each) && this.#probes.get(each.text) === null))
        asked.set(each.text, each.address);
    for (const address of addresses) {
      const text = formatAddress(address);
      if (asked.size < MET_MAX && this.#probes.get(text) === null) asked.set(text, address);
    }
    this.#met.setAddresses(asked, nowMs);
  }

  /**
   * A member of `clusterId` speaks to this address: it knew a node here, or was given the address as its seed. Who would found
   * alone believes it at once, whoever it is, for there is nobody else to ask; who founds with others asks it first.
   */
  spokenTo(from: Address, clusterId: ClusterId, nowMs: number): void {
    const text = formatAddress(from);
    if (this.#phase === "settled" || this.#probes.get(text) !== null) return;
    if (this.#met.get(text) === null && this.#met.size >= MET_MAX) return;
    const each = this.#met.get(text) ?? this.#met.add(text, from, nowMs);
    if (this.#foundsAlone && each.heard === null) {
      each.heard = clusterId;
      this.#reports.owned(from, clusterId);
    }
    this.#step(nowMs);
  }

  /** To be called at {@link nextDeadlineMs} at the latest. */
  advance(nowMs: number): void {
    if (this.#phase !== "probing") return;
    for (const probes of [this.#probes, this.#met])
      for (const each of probes.takeDue(nowMs)) this.#ask(each, { type: "probe", from: this.#sender });
    this.#step(nowMs);
  }

  nextDeadlineMs(): number {
    if (this.#phase !== "probing") return Number.POSITIVE_INFINITY;
    const joinAtMs = this.#clusterKnown() ? this.#joinAtMs : Number.POSITIVE_INFINITY;
    return Math.min(this.#probes.nextDueMs, this.#met.nextDueMs, this.#proposer.nextDeadlineMs, joinAtMs);
  }

  /**
   * `self`: the connection led to this very process. `speaks`: the newest cluster version that this program and the one that answers
   * speak.
   */
  onAnswer(callId: number, answer: FoundingAnswer, self: boolean, nowMs: number, speaks: number): void {
    const at = this.#endCall(callId);
    if (at === null || this.#phase === "settled") return;
    at.speaks = speaks;
    if (this.#met.get(at.text) === at) {
      this.#met.answered(at, answer, self, nowMs);
      const isOurs =
        this.#foundsAlone || sameSeeds(answer.from.seeds, this.#seeds.texts) || this.#isSeedOf(answer.from);
      if (answer.type === "cluster" && isOurs) this.#heardOfCluster(at, answer);
      this.#step(nowMs);
      return;
    }
    const { boot } = answer.from.identity;
    const ourselves = self || boot === this.#self.boot;
    this.#probes.answered(at, answer, ourselves, nowMs);
    this.#reports.reachable(this.#seeds.seedsBehind(at.text));
    if (ourselves) {
      this.#named = true;
    } else {
      this.#probes.noticed(boot, nowMs);
      if (answer.type === "cluster") this.#heardOfCluster(at, answer);
      if (this.#phase === "probing") this.#proposer.onAnswer(at, answer, nowMs, speaks);
    }
    this.#step(nowMs);
  }

  onFailure(callId: number, reason: string, nowMs: number): void {
    const at = this.#endCall(callId);
    if (at === null || this.#phase === "settled") return;
    at.failure = reason;
    // A member without data may be all that was left of its cluster.
    if (at.from?.identity.weight === 0 && isVacant(at)) at.heard = null;
    if (this.#met.get(at.text) === at) return;
    for (const seed of this.#seeds.seedsBehind(at.text)) {
      const failures = this.#seeds.addressesOf(seed).map((text) => this.#probes.get(text)?.failure ?? null);
      if (failures.every((failure) => failure !== null)) this.#reports.unreachable(seed, reason);
    }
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
      this.#settle();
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

  get #sender(): FoundingSender {
    return { nodeId: this.#self.nodeId, boot: this.#self.boot, seeds: this.#seeds.texts };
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
    if (this.#clusterKnown()) {
      this.#proposer.stop();
      this.#enter(nowMs);
      return;
    }
    if (this.#met.isWaiting) return;
    if ((this.#isAlone || this.#mayPropose) && !this.#mayFound()) {
      this.#proposer.stop();
      return;
    }
    if (this.#isAlone) {
      this.#foundAlone();
      return;
    }
    if (this.#mayPropose) {
      this.#proposer.step(nowMs);
      if (this.#clusterKnown()) {
        this.#enter(nowMs);
        return;
      }
      this.#reports.mismatches(this.#proposer.mismatches(nowMs), this.#seeds.texts);
    }
    this.#reports.waitingAt(nowMs, () => this.#obstacle(nowMs));
  }

  /** Nobody has to be asked; unless this node has accepted a value once, which may be decided elsewhere. */
  get #isAlone(): boolean {
    const { bootstrap } = this.#options;
    const { accepted, decided } = this.#acceptor.state;
    if (bootstrap !== "auto") return bootstrap === "force";
    return this.#seeds.isEmpty && (accepted === null || decided !== null);
  }

  /** No other process has a say in what this one founds. */
  get #foundsAlone(): boolean {
    if (this.#seeds.isEmpty) return true;
    return this.#named && Math.max(this.#seeds.slotCount, this.#options.bootstrapExpect) === 1;
  }

  /** A node of weight 0 takes no part in a ballot, so its seeds may differ from those of the founders that list it. */
  #isSeedOf({ seeds }: FoundingResponder): boolean {
    if (this.#self.weight > 0) return false;
    const own = [formatAddress(this.#self.address), ...this.#seeds.texts];
    return seeds.some((seed) => own.includes(seed));
  }

  get #mayPropose(): boolean {
    return this.#options.bootstrap === "auto" && this.#named && this.#isListed;
  }

  #obstacle(nowMs: number): string | null {
    if (this.#mayPropose && !this.#seeds.isEmpty) return this.#proposer.obstacle(nowMs);
    if (this.#self.weight === 0) return NO_DATA_MEMBER;
    return whyOnlyJoining(this.#seeds, this.#options, this.#isListed);
  }

  #clusterKnown(): boolean {
    if (this.#acceptor.state.decided !== null || this.#announced !== null) return true;
    for (const probes of [this.#probes, this.#met])
      for (const { heard } of probes.all) if (heard !== null) return true;
    return false;
  }

  /** Founds when the decided value names this node, else joins, one candidate after the other. */
  #enter(nowMs: number): void {
    const { decided } = this.#acceptor.state;
    if (decided !== null) {
      this.#settle();
      this.#actions.push({ type: "found", value: decided });
      return;
    }
    if (nowMs < this.#joinAtMs) return;
    const candidates = this.#joinCandidates();
    const chosen = candidates[this.#joinsTried % candidates.length];
    if (chosen === undefined) {
      this.#announced = null;
      this.#joinAtMs = nowMs + BACKOFF.cluster.firstMs;
      return;
    }
    this.#joinsTried++;
    this.#phase = "joining";
    this.#actions.push({ type: "join", ...chosen });
  }

  #joinCandidates(): { address: Address; clusterId: ClusterId }[] {
    const found = new Map<string, { address: Address; clusterId: ClusterId }>();
    const add = (address: Address, clusterId: ClusterId): void => {
      found.set(formatAddress(address), { address, clusterId });
    };
    for (const probes of [this.#probes, this.#met])
      for (const { address, heard } of probes.all) if (heard !== null) add(address, heard);
    const announced = this.#announced;
    if (announced !== null) for (const { address } of announced.voters) add(address, announced.clusterId);
    return [...found.values()].filter(({ address }) => !sameAddress(address, this.#self.address));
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

  #foundAlone(): void {
    const { clusterId, voters } = { clusterId: randomClusterId(this.#random), voters: [this.#self] };
    const { shardCount, replicationFactor, speaks: clusterVersion, keyHash, restores } = this.#options;
    const founder = this.#self.nodeId;
    const value = {
      clusterId,
      founder,
      voters,
      shardCount,
      replicationFactor,
      clusterVersion,
      ...(keyHash === undefined ? {} : { keyHash }),
      ...(restores ? { restores } : {}),
    };
    this.#acceptor.decide(value);
    this.#settle();
    // What an earlier life has decided stands.
    this.#actions.push({ type: "found", value: this.#acceptor.state.decided ?? value });
  }

  #settle(): void {
    this.#phase = "settled";
    this.#proposer.stop();
    this.#probes.setAddresses(new Map(), 0);
    this.#met.setAddresses(new Map(), 0);
    this.#calls.clear();
  }

  #ask(at: ProbedAddress, message: FoundingMessage): void {
    if (at.openCalls >= OPEN_CALLS_MAX) return;
    at.openCalls++;
    const id = ++this.#lastCallId;
    this.#calls.set(id, { at: at.text, type: message.type });
    this.#actions.push({ type: "call", id, to: at.address, message, needs: versionOfMessage(message) });
  }

  #endCall(callId: number): ProbedAddress | null {
    const call = this.#calls.get(callId);
    if (call === undefined) return null;
    this.#calls.delete(callId);
    const at = this.#probes.get(call.at) ?? this.#met.get(call.at);
    if (at !== null) at.openCalls = Math.max(0, at.openCalls - 1);
    return at;
  }
}

/** `value`, or null for a program that speaks cluster versions up to `speaks` and could not read it. */
function readableBy(speaks: number, value: FoundingValue): FoundingValue | null {
  return value.clusterVersion <= speaks ? value : null;
}
