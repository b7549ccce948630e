/**
 * Gathers the facts for {@link decideStart}, and carries out its decision. It surveys the seeds and the addresses of the stored past in
 * rounds: quickly while the node waits, and afterwards only the seeds that gossip does not know as members.
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineCount, workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { AddressSurvey } from "../../../fleet/cluster/seeds/address-survey.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { type Finding, findings } from "../../../servers/admin/problems.ts";
import type { NodeHooks } from "../assembly/base-layer.ts";
import type { SeekingMember } from "../membership/member-addresses.ts";
import type { MemberNotes } from "../membership/member-notes.ts";
import type { NodePorts } from "../node-ports.ts";
import type { Timelines } from "../recovery/timelines.ts";
import type { FormerCluster } from "./former-cluster.ts";
import { decideStart, type OwnCluster, type StartDecision, type SurveyedAddress } from "./start-decision.ts";

/** An address whose first probe has taken this long counts as silent. */
const SILENCE_MS = 1_500;
/** The pauses between rounds. The longest outlasts the check at a start, so a clone that exits there is never seen twice. */
const PAUSE_MS = Object.freeze({ brief: 250, waiting: 1_000, settled: 4_000 });
/** The longest wait for providers and DNS. The check for a successor allows for two calls that time out, and a third. */
const LOOKUP_MS = Object.freeze({ history: 30_000, seeds: 5_000 });
const SEEDS_ASKED_MAX = Object.freeze({ waiting: 64, settled: 8 });
/** A member warns when no seed has led to its cluster for this long, which outlasts a seed's restart. */
const SEEDS_GONE_MS = 10_000;
const SHOWN_MAX = 5;

export interface StartCheckDeps {
  readonly node: SeekingMember & { readonly hooks: Pick<NodeHooks, "onRefused"> };
  readonly ports: Pick<NodePorts, "machineId" | "unusedDirectories">;
  readonly survey: AddressSurvey;
  readonly listening: Listening;
  readonly formerCluster: FormerCluster;
  readonly timelines: Timelines;
  readonly notes: MemberNotes;
  /** Called when {@link StartCheck.mayFound} may have another result. */
  readonly onChange: () => void;
  /** Called when a member of the former cluster responds to a node that would otherwise found one. */
  readonly onMember: (address: Address, clusterId: ClusterId) => void;
  readonly onClone: (description: string) => void;
  readonly onRemoved: (members: readonly Address[]) => void;
}

export class StartCheck {
  readonly #deps: StartCheckDeps;
  /** The map in the data directory, or null if the node has started without a cluster. */
  readonly #stored: ClusterMap | null;
  /** This node's address in the stored map, if it has another one now. */
  readonly #formerAddresses: readonly Address[];
  #decision: StartDecision | null = null;
  /** Opens the stored state. It is null once that has happened. */
  #open: (() => void) | null = null;
  #startMs = 0;
  #timer: Timer | null = null;
  #seedsAsked = 0;
  #ledAtMs = 0;
  #areSeedsGone = false;
  #isConfirmed = false;
  #unusedDirectories: readonly string[] | null;
  #scan: Promise<void> | undefined;

  constructor(deps: StartCheckDeps) {
    const { node, ports, timelines } = deps;
    this.#deps = deps;
    this.#stored = timelines.stored;
    const former = this.#stored && findMember(this.#stored, node.nodeId)?.address;
    this.#formerAddresses = former == null || sameAddress(former, node.ownAddress.value) ? [] : [former];
    this.#unusedDirectories = ports.unusedDirectories === undefined ? [] : null;
  }

  /** Why the node neither opens its state nor founds a cluster, or null. */
  get waitingFor(): string | null {
    const decision = this.#decision;
    return decision && "reason" in decision ? [decision.reason, ...this.#providerProblems].join("; ") : null;
  }

  /** Why new nodes with these seeds could not join. Seeds that are gone are a note, because every fleet outlives its first machines. */
  get seedFindings(): readonly Finding[] {
    const kind = this.#providerProblems.length > 0 ? "misconfigured" : "seeds-gone";
    return findings(kind, [this.#areSeedsGone ? this.#seedProblem : null]);
  }

  /** Calls `open` when the node may open its stored state, which is at once if it has none. */
  start(open: () => void): void {
    const { node, notes, survey, listening, formerCluster } = this.#deps;
    this.#startMs = node.clock.nowMs();
    node.otherClusters.onEvidence = () => this.#decide();
    if (notes.value.removal?.nodeId === node.nodeId) this.#deps.onRemoved(notes.peers);
    else if (this.#stored === null) {
      if (formerCluster.peers.length > 0) this.#round();
      open();
    } else {
      this.#open = open;
      void listening.over.then(() => this.#decide());
      survey.start("fast");
      this.#round();
    }
  }

  /** Whether the node may found a cluster now. Only a node that has no seeds, or is among them, asks. */
  mayFound(): boolean {
    const { node, ports, survey, formerCluster, onChange, onMember } = this.#deps;
    this.#scan ??= ports.unusedDirectories?.().then((paths) => {
      this.#unusedDirectories = paths;
      onChange();
    }, node.hooks.onRefused);
    const decision = this.#judge(null);
    if (decision?.type === "refuse")
      node.hooks.onRefused(new CremaError("CREMA_DATA_DIR_REQUIRED", decision.reason));
    const { peers, clusterId } = formerCluster;
    if (decision?.type === "join") node.log("info", decision.reason);
    for (const peer of decision?.type === "join" ? peers : [])
      if (clusterId !== null && survey.at(peer).clusterId === clusterId)
        node.clock.defer(() => onMember(peer, clusterId));
    return this.#decision?.type === "found";
  }

  /** The node has founded or joined a cluster, or has opened the state of one. */
  entered(): void {
    this.#ledAtMs = this.#deps.node.clock.nowMs();
    if (this.#stored !== null) return;
    this.#decision = null;
    this.#deps.survey.forget([]);
    this.#deps.survey.poller?.setPace("slow");
    this.#noteMachine();
    this.#schedule();
  }

  /** Probes the addresses behind the seeds at once if a returning node waits for them. */
  seedsResolved(): void {
    if (this.#stored !== null && this.#decision?.type === "wait") this.#round();
  }

  close(): void {
    this.#timer?.cancel();
  }

  get #providerProblems(): readonly string[] {
    return this.#deps.survey.poller?.problems ?? [];
  }

  get #isSettled(): boolean {
    return this.#decision?.type !== "wait" && this.#deps.node.control.clusterId !== null;
  }

  /** The seeds that may still show that a returning node is in the wrong cluster. There are none once a seed has confirmed it. */
  get #doubtfulSeeds(): readonly Address[] {
    const map = this.#deps.node.control.map ?? this.#stored;
    if (map !== null && (this.#stored === null || this.#isConfirmed) && this.#open === null) return [];
    return this.#deps.survey.addresses.filter((seed) => this.#foundAt(seed, map).found !== "self");
  }

  #decide(): void {
    const { node, timelines, onChange, onClone } = this.#deps;
    const map = node.control.map ?? this.#stored;
    if (node.lifecycle.isClosed) return;
    if (map === null) onChange();
    const decision = map && this.#judge(map);
    if (decision?.type === "join" && timelines.check !== null) timelines.superseded(timelines.check.latest);
    else if (decision?.type === "refuse" && decision.staysClosed) onClone(decision.reason);
    else if (decision !== null) this.#follow(decision);
  }

  #follow(decision: StartDecision): void {
    const { node, timelines, survey } = this.#deps;
    node.otherClusters.decided(decision);
    if (decision.type === "resume") this.#noteMachine();
    const open = this.#open;
    if (open === null || "staysClosed" in decision) return;
    this.#open = null;
    if (timelines.check?.verdict === null && !survey.seeds.isResolved)
      node.log("warn", `starting without a check for a later recovery: ${this.#providerProblems.join("; ")}`);
    timelines.opened();
    open();
  }

  /** Decides with the present facts. Returns null if the decision has not changed. */
  #judge(map: ClusterMap | null): StartDecision | null {
    const { node, survey } = this.#deps;
    const seeds = new Set(survey.addresses.map(formatAddress));
    const remembered = this.#remembered();
    const was = (address: Address) => (this.#formerAddresses.includes(address) ? "self" : "peer");
    const addresses: readonly SurveyedAddress[] = [...remembered, ...survey.addresses].map((address, at) => ({
      address: formatAddress(address),
      isSeed: seeds.has(formatAddress(address)),
      was: at < remembered.length ? was(address) : null,
      ...this.#foundAt(address, map),
    }));
    const decision = decideStart({
      options: node.options,
      own: map && this.#ownCluster(map, addresses),
      addresses,
      isListed:
        survey.seeds.isResolved || (map !== null && node.clock.nowMs() - this.#startMs >= LOOKUP_MS.seeds),
      groupSeed: survey.groupSeed,
      unusedDirectories: this.#unusedDirectories,
    });
    if (JSON.stringify(decision) === JSON.stringify(this.#decision)) return null;
    this.#decision = decision;
    if (decision.type === "wait" && !decision.isBrief) node.log("warn", decision.reason);
    return decision;
  }

  #ownCluster(map: ClusterMap, addresses: readonly SurveyedAddress[]): OwnCluster {
    const { node, ports, notes, survey, listening, timelines } = this.#deps;
    const { hasCompany, claim } = node.otherClusters;
    const { check } = timelines;
    const { machineId } = ports;
    const isBack = this.#stored !== null;
    this.#isConfirmed ||= isBack
      ? addresses.some(({ isSeed, found }) => isSeed && found === "member")
      : hasCompany;
    const isListed = survey.seeds.isResolved && check?.awaitsFirstWorker !== true;
    // Members of a successor reach this node at its old address while it listens.
    const isSurveyed =
      listening.isOver &&
      addresses.every(({ found }) => found !== "unasked") &&
      (isListed || node.clock.nowMs() - this.#startMs >= LOOKUP_MS.history);
    const isOnOtherMachine = machineId !== undefined && machineId !== (notes.value.machineId ?? machineId);
    return {
      clusterId: map.clusterId,
      directory: !isBack ? null : machineId === undefined ? "given" : "default",
      isOpen: this.#open === null,
      hasMoved: this.#formerAddresses.length > 0 || isOnOtherMachine,
      size: sizeOf(map),
      history: check?.verdict ?? (check === null || isSurveyed ? "current" : "unknown"),
      isConfirmed: this.#isConfirmed,
      isListening: isBack && !hasCompany && !listening.isOver,
      claim,
    };
  }

  #foundAt(address: Address, map: ClusterMap | null): Pick<SurveyedAddress, "found" | "detail"> {
    const { node, survey, formerCluster } = this.#deps;
    const own = map?.clusterId ?? formerCluster.clusterId;
    const { finding, previous, clusterId = null, askedAtMs = Number.POSITIVE_INFINITY } = survey.at(address);
    const id = finding?.type === "node" ? finding.remote.node : null;
    const isWorker =
      id !== null && (map === null ? [node.nodeId] : workersWith(map, node.nodeId)).includes(id);
    if (isWorker || sameAddress(address, node.ownAddress.value)) return { found: "self" };
    // A foreign seed that stops may be restarting, so a node with a cluster waits for its next response.
    if (clusterId !== null && clusterId !== own && (map !== null || id !== null))
      return { found: "foreign", detail: clusterId };
    // A member that has not opened its state names no cluster yet.
    if (id !== null && own !== null && (clusterId === own || (map !== null && findMember(map, id) !== null)))
      return { found: "member", detail: own };
    if (finding === undefined)
      return { found: node.clock.nowMs() - askedAtMs < SILENCE_MS ? "unasked" : "silent" };
    if (finding.type !== "clone") return { found: finding.type === "node" ? "no-cluster" : finding.type };
    // A copy exits when it finds this node, so a node that has opened its state counts only a process that it finds twice.
    const isLasting = previous?.type === "clone" && previous.error.message === finding.error.message;
    return isLasting || this.#open !== null
      ? { found: "clone", detail: finding.error.message }
      : { found: "silent" };
  }

  /** The addresses of the stored past that matter now. */
  #remembered(): readonly Address[] {
    const { node, formerCluster, timelines } = this.#deps;
    if (this.#open !== null) return [...this.#formerAddresses, ...(timelines.check?.addresses ?? [])];
    return node.control.clusterId === null && this.#stored === null ? formerCluster.peers : [];
  }

  #round(): void {
    const { node, survey, timelines } = this.#deps;
    const { check } = timelines;
    const isSettled = this.#isSettled;
    const remembered = this.#remembered();
    survey.forget([...remembered, ...survey.addresses]);
    const looks = [...remembered, ...this.#seedsToAsk()]
      .filter((address) => !sameAddress(address, node.ownAddress.value))
      .map((address) => survey.look(address, check?.ask).then(() => this.#decide()));
    if (isSettled) void Promise.all(looks).then(() => this.#watchSeeds());
    this.#decide();
    this.#schedule();
  }

  #schedule(): void {
    const { node, survey } = this.#deps;
    const pace = this.#isSettled && this.#doubtfulSeeds.length === 0 ? "settled" : "waiting";
    const pauseMs = PAUSE_MS[node.otherClusters.isChecking ? "brief" : pace];
    this.#timer?.cancel();
    if (node.lifecycle.isClosed || (this.#isSettled && survey.seeds.isEmpty)) return;
    this.#timer = node.clock.setTimer(pauseMs, () => this.#round());
  }

  #seedsToAsk(): readonly Address[] {
    const { node, survey } = this.#deps;
    const { map } = node.control;
    const unknown = survey.addresses.filter((seed) => !this.#isKnownMember(seed));
    const mayHaveClones = this.#stored !== null && map !== null && sizeOf(map) !== "many";
    const watched = unknown.length === survey.addresses.length || mayHaveClones ? unknown : [];
    const doubtful = this.#doubtfulSeeds;
    const asked = doubtful.length > 0 ? doubtful : watched;
    const from = this.#seedsAsked % Math.max(1, asked.length);
    const count = SEEDS_ASKED_MAX[this.#isSettled ? "settled" : "waiting"];
    this.#seedsAsked += count;
    return [...asked.slice(from), ...asked.slice(0, from)].slice(0, count);
  }

  #isKnownMember(address: Address): boolean {
    const { gossip, control, ownAddress } = this.#deps.node;
    return (
      sameAddress(address, ownAddress.value) || gossip.livingAt(address)?.meta.clusterId === control.clusterId
    );
  }

  #noteMachine(): void {
    const { node, ports, notes } = this.#deps;
    if (ports.machineId !== undefined)
      notes.update({ machineId: ports.machineId, preset: node.options.preset });
  }

  #watchSeeds(): void {
    const { node, survey } = this.#deps;
    // A refusal is logged with better advice.
    if (node.lifecycle.isClosed || node.options.seeds.length === 0 || node.otherClusters.refusal !== null)
      return;
    const isLed = survey.addresses.some(
      (seed) =>
        this.#isKnownMember(seed) || ["member", "self"].includes(this.#foundAt(seed, node.control.map).found),
    );
    if (isLed) this.#ledAtMs = node.clock.nowMs();
    const areGone = node.clock.nowMs() - this.#ledAtMs >= SEEDS_GONE_MS;
    if (areGone === this.#areSeedsGone) return;
    this.#areSeedsGone = areGone;
    node.log(areGone ? "warn" : "info", areGone ? this.#seedProblem : "a seed leads to this cluster again");
  }

  get #seedProblem(): string {
    const seeds = this.#deps.survey.addresses.map(formatAddress);
    const more = seeds.length > SHOWN_MAX ? ` and ${seeds.length - SHOWN_MAX} more` : "";
    const tried = seeds.length === 0 ? [] : [`no member at ${seeds.slice(0, SHOWN_MAX).join(", ")}${more}`];
    const causes = [...tried, ...this.#providerProblems].join("; ");
    return `no seed leads to this cluster (${causes}), so new nodes with these seeds cannot join: update --seed or what it refers to`;
  }
}

function sizeOf(map: ClusterMap): OwnCluster["size"] {
  const holders = holdersIn(map);
  if (machineCount(holders) === 1 && map.removed.length === 0) return "alone";
  return machineCount(holders.filter(({ state }) => state !== "dead")) <= 2 ? "few" : "many";
}
