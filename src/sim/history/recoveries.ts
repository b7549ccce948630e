/**
 * In this episode, some machines are powered off or partitioned away. The others recover by command or through a trusted
 * provider, and may be replaced. The first group may then recover too, unaware of the other recovery. In the end, all machines
 * return.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { FleetLife, Machine } from "../machine.ts";
import { pick } from "../pick.ts";
import { type Episode, namesOf } from "./episode.ts";

const AUTO_RECOVER_MS = 3_000;
/** The time that the nodes need to see the provider list every machine. */
const LISTED_MS = 3_000;
/** The time within which gossip declares the lost members dead. */
const NOTICED_MS = 20_000;
const RECOVERED_MS = 30_000;
const RETRY_MS = 1_000;
/** A power loss may hit a recovery within this time of its start. */
const INTERRUPTED_WITHIN_MS = 2_200;
const SERVED_MS = 1_500;
const RETIRED_MS = 30_000;
const RETURNS_WITHIN_MS = 4_000;

export async function playRecoveries(episode: Episode): Promise<void> {
  if (episode.fleet.lives.length > 1) await new Recoveries(episode).play();
}

class Recoveries {
  readonly #episode: Episode;
  readonly #provider: SeedProvider;
  readonly #isAutomatic: boolean;

  constructor(episode: Episode) {
    const { fleet, random, durable } = episode;
    this.#episode = episode;
    this.#provider = { name: "platform", list: async () => fleet.lives.map(({ node }) => node.address) };
    this.#isAutomatic = durable && random.nextBelow(2) === 0;
  }

  async play(): Promise<void> {
    const { fleet, history, judge, random, durable } = this.#episode;
    judge.allowForks();
    history.startWriting();
    if (durable) await this.#restartAll();
    const machines = random.shuffle(fleet.lives.map(({ host }) => host));
    const away = machines.slice(random.nextBetween(1, Math.max(1, machines.length >> 1)));
    const isPoweredOff = durable && random.nextBelow(4) > 0;
    if (isPoweredOff) this.#powerOff(away);
    else this.#isolate(away);
    const others = (): readonly Machine[] => this.#running.filter((machine) => !away.includes(machine));
    await this.#recover(others());
    if (random.nextBelow(2) === 0) await this.#replace(others(), isPoweredOff ? [] : away);
    if (!isPoweredOff || random.nextBelow(2) === 0) {
      const next = random.shuffle([...away]).slice(random.nextBelow(away.length));
      if (isPoweredOff) this.#powerOff(others());
      else this.#isolate(next);
      for (const machine of next) this.#boot(machine);
      await this.#recover(next);
    }
    await this.#returnAll();
  }

  get #running(): readonly Machine[] {
    return this.#episode.fleet.lives.map(({ host }) => host);
  }

  /** The whole fleet loses its power, and comes back with the provider. */
  async #restartAll(): Promise<void> {
    const { history } = this.#episode;
    const machines = this.#running;
    this.#powerOff(machines);
    for (const machine of machines) this.#boot(machine);
    await history.pass(LISTED_MS);
    await history.audit("a power loss");
    history.startWriting();
  }

  #boot(machine: Machine): void {
    const automatic = this.#isAutomatic ? { autoRecoverMs: AUTO_RECOVER_MS, trustSeedProvider: true } : {};
    if (machine.life === null && !machine.lost)
      this.#episode.fleet.boot(machine, [], { provider: this.#provider, ...automatic });
  }

  #powerOff(machines: readonly Machine[]): void {
    this.#episode.inject("recoveries", `${namesOf(machines)} lose their power`);
    for (const { life } of machines)
      if (life !== null) this.#episode.fleet.kill(life, "power-lost", { loses: true, tears: true });
  }

  #isolate(machines: readonly Machine[]): void {
    const { fleet } = this.#episode;
    this.#episode.inject("recoveries", `${namesOf(machines)} are cut off`);
    for (const other of this.#running.filter((machine) => !machines.includes(machine)))
      for (const { address } of machines) fleet.network.partition(address, other.address);
  }

  /** Gets the machines in `side` to serve, by a forced recovery if necessary. The recovery may fail or be interrupted. */
  async #recover(side: readonly Machine[]): Promise<void> {
    const { fleet, history, random, durable } = this.#episode;
    const lives = (): readonly FleetLife[] => side.flatMap(({ life }) => life ?? []);
    const serves = (): boolean => lives().every(({ node }) => node.notReadyReason() === null);
    await history.pass(RETRY_MS * 3);
    if (this.#isAutomatic) await history.until(serves, NOTICED_MS);
    let isInterrupted = durable && random.nextBelow(6) === 0;
    for (
      const endMs = fleet.nowMs + RECOVERED_MS;
      !serves() && fleet.nowMs < endMs;
      await history.pass(RETRY_MS)
    ) {
      const { node, name } = pick(random, lives());
      const recovery = node.control.recovery.plan().then(({ lost, obstacle }) => {
        if (obstacle !== null) return;
        this.#episode.inject("recoveries", `${name} is told to recover`);
        if (isInterrupted)
          fleet.clock.setTimer(random.nextFloat() * INTERRUPTED_WITHIN_MS, () =>
            this.#reboot(pick(random, side)),
          );
        isInterrupted = false;
        return node.control.recovery.run(lost);
      });
      const refused = recovery.catch((error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
      });
      await fleet.settle(refused, NOTICED_MS);
    }
    await history.pass(SERVED_MS);
  }

  #reboot(machine: Machine): void {
    this.#powerOff([machine]);
    this.#boot(machine);
  }

  /** Two new machines join `side`, cut off from `apart`, and one of its machines retires. */
  async #replace(side: readonly Machine[], apart: readonly Machine[]): Promise<void> {
    const { fleet, history, random } = this.#episode;
    const added = [fleet.addMachine(), fleet.addMachine()];
    for (const machine of added) {
      for (const { address } of apart) fleet.network.partition(address, machine.address);
      this.#boot(machine);
    }
    const isReady = await history.until(
      () => added.every(({ life }) => life?.node.notReadyReason() === null),
      RECOVERED_MS,
    );
    const { life } = pick(random, side);
    if (!isReady || life === null) return;
    this.#episode.inject("recoveries", `${namesOf(added)} have joined, and ${life.name} retires`);
    await fleet.settle(fleet.leave(life), RETIRED_MS);
  }

  /** Brings all machines back, and audits the result. One more recovery may be needed if an earlier one was interrupted. */
  async #returnAll(): Promise<void> {
    const { fleet, history, random } = this.#episode;
    this.#episode.inject("recoveries", "all machines return");
    fleet.network.heal();
    for (const machine of fleet.machines)
      fleet.clock.setTimer(random.nextFloat() ** 2 * RETURNS_WITHIN_MS, () => this.#boot(machine));
    await history.pass(RETURNS_WITHIN_MS);
    const isOneMap = (): boolean =>
      new Set(fleet.lives.map(({ node }) => node.control.map?.version)).size === 1;
    await history.until(isOneMap, 2 * RECOVERED_MS);
    if (
      !(await history.until(
        () => fleet.lives.every(({ node }) => node.notReadyReason() === null),
        RECOVERED_MS,
      ))
    )
      await this.#recover(this.#running);
    await history.audit("the return of all machines");
  }
}
