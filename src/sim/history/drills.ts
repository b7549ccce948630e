/**
 * In this episode, the simulator acts on what the cluster says. It waits for "safe to stop", "ready", "can lose a machine" or "can
 * lose a zone", often just after a crash, and at the first yes it does what that answer allows.
 *
 * The checker `assurances` requires that no key, acknowledged write or majority is lost, and that every shard has its copies
 * whenever the status lists no problem. The checkers `room` and `evictions` require that no repair overfills a node.
 */
import { assert } from "../../foundation/base/assert.ts";
import { type GroupId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { ClusterStatus } from "../../servers/admin/status.ts";
import { findImbalance } from "../balance.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { DrillData } from "./drill-data.ts";
import { COPIES, type Domain, DrillFleet } from "./drill-fleet.ts";
import { type Episode, failureOf } from "./episode.ts";

/** The kinds that enable this episode. Those that a seed enables share one cluster. */
export const DRILL_KINDS: readonly FaultKind[] = ["zone-outage", "shared-machines", "empty-return"];

/** The fill of the fullest node. Half of the clusters without zones have the `low` one. */
const FILL = Object.freeze({ low: 0.1, min: 0.5, max: 0.85 });
/** The fill falls short by at most this share, because rows are rounded down and followers lag. */
const FILL_TOLERANCE = 0.15;
/** A node answers from a survey that is up to 250 ms old, so a question follows a crash or another question after this time. */
const ASK_EVERY_MS = 300;
/** After a crash, a drill waits this long for a yes. The answer may rightly stay no. */
const ASK_FOR_MS = 5_000;
/** An outage lasts this long after the cluster has given up the lost members, so that it attempts a repair. */
const REPAIR_MS = 6_000;
const BALANCED_LIMIT_MS = 15_000;
const LIMIT_MS = 120_000;

/** Plays the drills of the `kinds`. It ends the cluster that ran before, so it is the last episode. */
export async function playDrills(episode: Episode, kinds: readonly FaultKind[]): Promise<void> {
  const { fleet, history } = episode;
  const nodes = new DrillFleet(episode, kinds);
  await history.until(() => findImbalance(fleet) === null, BALANCED_LIMIT_MS);
  await until(episode, "a new cluster becomes healthy", () => nodes.whatIsDegraded());
  await new Drills(episode, nodes, kinds).play();
}

class Drills {
  readonly #episode: Episode;
  readonly #nodes: DrillFleet;
  readonly #data: DrillData;
  readonly #kinds: readonly FaultKind[];

  constructor(episode: Episode, nodes: DrillFleet, kinds: readonly FaultKind[]) {
    this.#episode = episode;
    this.#nodes = nodes;
    this.#data = new DrillData(episode, nodes);
    this.#kinds = kinds;
  }

  async play(): Promise<void> {
    const { fleet, random } = this.#episode;
    const hasZones = this.#kinds.includes("zone-outage");
    const isShared = this.#kinds.includes("shared-machines");
    const domains: Domain[] = [];
    if (hasZones) domains.push("zone");
    if (isShared) domains.push("machine");
    const isFilled = hasZones || random.nextBelow(2) === 0;
    // High fills are drawn more often, because only there do the copies of a lost zone not fit.
    const share = isFilled ? FILL.min + (FILL.max - FILL.min) * Math.sqrt(random.nextFloat()) : FILL.low;
    const layout = this.#nodes.livesBy("machine").map(namesIn).join("; ");
    for (const kind of this.#kinds)
      this.#episode.inject(
        kind,
        `a new cluster, ${Math.round(100 * share)} % full, on the machines ${layout}`,
      );
    await call(this.#episode, "data that fits is stored", this.#data.fill(share));
    const fullest = Math.max(...fleet.lives.map(({ node }) => node.capacity.usedShare));
    assert(fullest > share - FILL_TOLERANCE, "a drill reaches its fill", { share, fullest });
    this.#data.startWriting();

    for (const domain of domains) await this.#demandSpread(domain);
    for (const domain of domains) await this.#lose(domain, domain === "zone");
    if (this.#kinds.includes("empty-return")) await this.#killWhenReady();
    for (const domain of domains) {
      await this.#crash();
      await this.#lose(domain, false);
    }
    await this.#stopWhenSafe();
    await this.#verify("the return of nodes loses nothing");
    this.#data.stopWriting();
  }

  /** Requires a yes where one is due, because a cluster that always says no would pass every drill. */
  async #demandSpread(domain: Domain): Promise<void> {
    if (this.#nodes.livesBy(domain).length < COPIES) return;
    const isSpread = await this.#poll(() => this.#canLose(domain), LIMIT_MS);
    const promise = `a healthy cluster with three ${domain}s keeps its majorities without one`;
    demand(this.#episode, promise, isSpread ? null : "the status denies it");
  }

  /** Kills a machine or zone if the status allows it. With `isLong`, it stays down until the cluster has attempted a repair. */
  async #lose(domain: Domain, isLong: boolean): Promise<void> {
    if (await this.#poll(() => this.#canLose(domain), ASK_FOR_MS)) {
      const victims = this.#nodes.worstOf(this.#nodes.livesBy(domain));
      this.#say(`the cluster can lose a ${domain}, and loses ${namesIn(victims)}`);
      this.#nodes.kill(victims);
      if (isLong) await this.#outlastGrace(victims);
      await this.#verify(`a cluster that can lose a ${domain} survives its loss`);
    }
    await this.#recover();
  }

  /** The outcome `no-room` counts as yes: it promises that all groups continue, with fewer copies. */
  async #canLose(domain: Domain): Promise<boolean> {
    const { capacity } = await this.#status();
    const outcome = domain === "zone" ? capacity?.zoneLoss : capacity?.machineLoss;
    return outcome === "safe" || outcome === "no-room";
  }

  async #outlastGrace(victims: readonly FleetLife[]): Promise<void> {
    const { fleet, history } = this.#episode;
    const lost = victims.map(({ node }) => node.nodeId);
    const hasGivenUp = ({ node }: FleetLife) =>
      node.control.map?.members.every(({ nodeId, state }) => state !== "alive" || !lost.includes(nodeId));
    await until(this.#episode, "a cluster that can lose a zone survives its loss", () =>
      fleet.members.some(hasGivenUp) ? null : "the cluster map does not record the deaths",
    );
    await history.pass(REPAIR_MS);
    await this.#status();
  }

  /** Replaces a node by an empty one, and kills another as soon as the new one is ready. */
  async #killWhenReady(): Promise<void> {
    const { fleet, random } = this.#episode;
    const first = pick(random, fleet.lives);
    const { host } = first;
    this.#say(`${first.name} returns empty`);
    this.#nodes.kill([first]);
    this.#nodes.restart(true);
    await until(this.#episode, "a node that returns empty becomes ready", () =>
      host.life === null ? "it has exited" : host.life.node.notReadyReason(),
    );
    const others = fleet.lives.filter((life) => life.host !== host);
    const next = this.#nodes.worstOf(others.map((life) => [life]));
    this.#say(`${host.life?.name} is ready, so ${namesIn(next)} is killed`);
    this.#nodes.kill(next);
    await this.#verify("once a new node is ready, the cluster survives the loss of another");
    await this.#recover();
  }

  async #stopWhenSafe(): Promise<void> {
    const { fleet, random, durable } = this.#episode;
    const { view } = this.#nodes;
    const promise = "a node that is safe to stop takes nothing with it";
    const life = pick(random, fleet.lives);
    await this.#crash(life);
    let needsHandOver = false;
    const isSafe = async (): Promise<boolean> => {
      // The only voter of a group may stop because it hands over to its standby.
      needsHandOver = view.groups.some((group) => view.votersOf(group).length === 1);
      return (await call(this.#episode, promise, life.node.view.safeToStop())).reason === null;
    };
    if (await this.#poll(isSafe, 2 * ASK_FOR_MS)) {
      this.#say(`${life.name} is safe to stop`);
      // An orderly stop has safeguards of its own, which would hide a wrong answer.
      if (!needsHandOver && random.nextBelow(3) > 0) this.#nodes.kill([life]);
      else await call(this.#episode, promise, durable ? fleet.stop(life) : fleet.leave(life));
      await this.#verify(promise);
    }
    await this.#recover();
  }

  /** Kills a node of a recovered fleet, other than `spared`. Half of the time, it starts again at once. */
  async #crash(spared?: FleetLife): Promise<void> {
    const { fleet, history, random } = this.#episode;
    const candidates = fleet.lives.filter((life) => life !== spared);
    this.#nodes.kill([pick(random, candidates)]);
    if (random.nextBelow(2) === 0) this.#restart();
    await history.pass(ASK_EVERY_MS);
  }

  #restart(): void {
    this.#nodes.restart(this.#kinds.includes("empty-return") && this.#episode.random.nextBelow(2) === 0);
  }

  /** Starts the nodes that are down, and checks the status until every group has its voters again. */
  async #recover(): Promise<void> {
    this.#restart();
    const hasRecovered = async (): Promise<boolean> => {
      await this.#status();
      return this.#nodes.whatIsDegraded() === null;
    };
    await this.#episode.history.pass(ASK_EVERY_MS);
    await this.#poll(hasRecovered, LIMIT_MS);
    demand(
      this.#episode,
      "the cluster regains its copies when its nodes return",
      this.#nodes.whatIsDegraded(),
    );
  }

  /** Returns the status from any member. It must list a problem if a shard lacked a copy both before and after the request. */
  async #status(): Promise<ClusterStatus> {
    const { fleet } = this.#episode;
    const life = this.#nodes.drawMember();
    const due = Math.min(COPIES, fleet.members.filter(({ node }) => node.notReadyReason() === null).length);
    const lacksCopy = (group: GroupId): boolean =>
      group !== SYSTEM_GROUP && this.#nodes.copiesOf(group) < due;
    const lacking = this.#nodes.view.groups.filter(lacksCopy);
    const status = await call(this.#episode, "a member reports the status", life.node.view.status());
    const group = status.problemList?.some(({ failsCheck }) => failsCheck)
      ? undefined
      : lacking.find(lacksCopy);
    demand(
      this.#episode,
      "while no problem is reported, every shard has its copies",
      group === undefined
        ? null
        : `${life.name} reports none, and group ${group} has ${this.#nodes.copiesOf(group)} copies`,
    );
    return status;
  }

  /** Requires all data and every majority, from the nodes that run now. */
  async #verify(promise: string): Promise<void> {
    await until(this.#episode, promise, () => {
      const stopped = this.#nodes.stoppedGroup();
      return stopped === undefined ? null : `group ${stopped} has no leader with a majority`;
    });
    const lost = this.#data.whatIsLost(this.#nodes.drawMember());
    demand(this.#episode, promise, await call(this.#episode, promise, lost));
  }

  /** Repeats `question` for at most `limitMs`. Returns true at the moment of the first yes. */
  async #poll(question: () => Promise<boolean>, limitMs: number): Promise<boolean> {
    const { fleet, history } = this.#episode;
    for (const endMs = fleet.nowMs + limitMs; fleet.nowMs < endMs; await history.pass(ASK_EVERY_MS))
      if (await question()) return true;
    return false;
  }

  #say(text: string): void {
    const { trace, nowMs, lives } = this.#episode.fleet;
    const fills = lives.map(({ name, node }) => `${name} ${Math.round(100 * node.capacity.usedShare)} %`);
    trace.say(nowMs, "storm", `drill: ${text} (fill: ${fills.join(", ")})`);
  }
}

/** Waits until `obstacle` returns null. */
async function until(episode: Episode, promise: string, obstacle: () => string | null): Promise<void> {
  await episode.history.until(() => obstacle() === null, LIMIT_MS);
  demand(episode, promise, obstacle());
}

async function call<Result>(episode: Episode, promise: string, work: Promise<Result>): Promise<Result> {
  demand(episode, promise, await failureOf(episode, work, LIMIT_MS));
  return work;
}

/** Ends the run if there is a `violation`, or if another checker has failed. */
function demand({ judge, history }: Episode, promise: string, violation: string | null): void {
  if (violation !== null) judge.fail("assurances", promise, violation, judge.everybody());
  history.demand(true, promise);
}

function namesIn(lives: readonly FleetLife[]): string {
  return lives.map(({ name }) => name).join(", ");
}
