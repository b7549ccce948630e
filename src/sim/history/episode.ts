/**
 * An episode is a scripted sequence of events that runs after the random faults of a seed. It begins and ends with a healthy
 * fleet. This file defines what episodes share.
 */
import type { Address } from "../../foundation/base/address.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { Fleet } from "../fleet.ts";
import type { Judge } from "../judge.ts";
import type { Machine } from "../machine.ts";
import type { OneHistory } from "./one-history.ts";

export interface Episode {
  readonly fleet: Fleet;
  readonly judge: Judge;
  readonly random: Random;
  readonly history: OneHistory;
  readonly durable: boolean;
  /** Counts an injection of `kind`, and says in the trace what happens. */
  inject(kind: FaultKind, what: string): void;
}

/** The names of the other machines that run members. */
export function runningSeeds({ fleet }: Episode, machine: Machine): readonly Address[] {
  return fleet.members.filter(({ host }) => host !== machine).map(({ host }) => host.name);
}

/** Lets time pass until `work` has ended, for at most `limitMs`. Returns why it has not succeeded, or null. */
export async function failureOf(
  { fleet }: Episode,
  work: Promise<unknown>,
  limitMs: number,
): Promise<string | null> {
  let failure: string | null = "it has not completed";
  work.then(
    () => (failure = null),
    (error: unknown) => (failure = String(error)),
  );
  await fleet.settle(Promise.allSettled([work]), limitMs);
  return failure;
}

export function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ number }) => `m${number}`).join(", ") || "none";
}
