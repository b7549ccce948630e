/**
 * In this episode, a program joins a healthy fleet, dies, and starts again under a new id, several times. The checker
 * `fault-tolerance` watches the voters of every group meanwhile.
 */
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import { findImbalance } from "../balance.ts";
import type { FleetLife } from "../machine.ts";
import { FleetGroups } from "../scenarios/fleet-groups.ts";
import { type Episode, runningSeeds } from "./episode.ts";

const RESTARTS = 5;
/** The shortest probation period that the planner uses. */
const PROBATION_MS_MIN = 1_000;
/** A leader notices within this time that a voter does not respond. */
const NOTICED_MS = 2_500;
const BALANCED_LIMIT_MS = 660_000;

export async function playRestartingJoiner(episode: Episode): Promise<void> {
  const { fleet, history, random } = episode;
  const view = new FleetGroups(fleet);
  if (view.groups.some((group) => view.votersOf(group).length < 3)) return;
  if (fleet.lives.some(({ node }) => node.worker !== undefined)) return;
  await history.until(() => findImbalance(fleet) === null, BALANCED_LIMIT_MS);
  history.startWriting();
  // The cluster must know that it has data, because the members of an empty one count as founders.
  await history.pass(3_000);
  const checker = new FaultTolerance(episode, view);
  const probationMs = Math.max(PROBATION_MS_MIN, fleet.lives[0]?.node.options.deadGraceMs ?? 0);
  for (let restart = 0; restart < RESTARTS; restart++) {
    const machine = fleet.addMachine();
    const life = fleet.boot(machine, runningSeeds(episode, machine));
    const lifetimeMs = (0.3 + 2 * random.nextFloat()) * probationMs;
    episode.inject("restarting-joiner", `${life.name} joins for ${lifetimeMs.toFixed(0)} ms`);
    checker.joined(life, probationMs);
    await history.until(() => checker.check(), lifetimeMs);
    if (machine.life !== null) fleet.kill(machine.life, random.nextBelow(2) === 0 ? "killed" : "power-lost");
    machine.lost = true;
    checker.died(life);
  }
  await history.until(() => checker.check(), probationMs);
  await history.audit("the restarts of a program");
}

/**
 * The checker `fault-tolerance` requires that a healthy member does not lose its vote to a member on probation, or while another
 * voter of its group is down.
 */
class FaultTolerance {
  readonly #episode: Episode;
  readonly #view: FleetGroups;
  readonly #voters = new Map<GroupId, readonly NodeId[]>();
  /** The earliest end of each joiner's probation. */
  readonly #provenAtMs = new Map<NodeId, number>();
  readonly #diedAtMs = new Map<NodeId, number>();

  constructor(episode: Episode, view: FleetGroups) {
    this.#episode = episode;
    this.#view = view;
    this.check();
  }

  joined({ node }: FleetLife, probationMs: number): void {
    this.#provenAtMs.set(node.nodeId, this.#episode.fleet.nowMs + probationMs);
  }

  died({ node }: FleetLife): void {
    this.#diedAtMs.set(node.nodeId, this.#episode.fleet.nowMs);
  }

  /** Compares the voters with those of the previous call. Returns false, so that it can be the condition of a wait. */
  check(): false {
    const { fleet, judge } = this.#episode;
    const { nowMs } = fleet;
    for (const group of this.#view.groups) {
      const voters = this.#view.votersOf(group);
      const before = this.#voters.get(group) ?? voters;
      if (voters.length === 0) continue;
      this.#voters.set(group, voters);
      const demand = (holds: boolean, promise: string): void => {
        const details = `group ${group} went from ${before.join(" ")} to ${voters.join(" ")}`;
        if (!holds) judge.fail("fault-tolerance", promise, details, judge.everybody());
      };
      const living = (nodes: readonly NodeId[]) => nodes.filter((node) => !this.#diedAtMs.has(node));
      demand(2 * living(voters).length > voters.length, "one program that restarts takes no majority");
      const hasGivenUpVote = living(before).some((node) => !voters.includes(node));
      if (!hasGivenUpVote) continue;
      const isDown = (node: NodeId): boolean => nowMs - (this.#diedAtMs.get(node) ?? nowMs) > NOTICED_MS;
      demand(!voters.some(isDown), "a healthy member keeps its vote while another voter is down");
      demand(
        voters.every((node) => before.includes(node) || nowMs >= (this.#provenAtMs.get(node) ?? 0)),
        "a newcomer takes a vote from a healthy member only after its probation",
      );
    }
    return false;
  }
}
