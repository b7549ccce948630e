/**
 * Watches over who answers clients. A node that is cut off from its cluster when it is started again cannot but found another one, and may
 * answer from it while nobody reaches it. Who is reached from its first moment on founds nothing; and once a member of the first cluster
 * reaches a second one, and goes on doing so, that has a moment left.
 *
 * Clients with a history of their own never use such a node: it belongs to no history. So this asks it instead, again and again.
 */
import { formatAddress } from "../foundation/base/address.ts";
import { CremaError } from "../foundation/base/errors.ts";
import type { Timer } from "../foundation/ports/clock.ts";
import type { Fleet } from "./fleet.ts";
import type { FleetLife } from "./machine.ts";
import { ENTRY } from "./virtual-process.ts";

const LOOK_EVERY_MS = 50;
const TIMEOUT_MS = 200;
/** Members look at an address where they miss somebody five times in this. @see LISTEN_MS in node/joining/cluster-probe.ts */
const MOMENT_MS = 1_000;
/** What was asked in time may be answered late, and some looks are lost. */
const GRACE_MS = 1_000;

/** How long a life that is not in the first cluster has been reached by one of its members, without a break. */
interface Reach {
  readonly bornAtMs: number;
  /** null: it is not reached now. */
  sinceMs: number | null;
  /** It founded a second cluster. */
  isStray: boolean;
}

export class StrayClusters {
  readonly #fleet: Fleet;
  readonly #fail: (message: string, details: string, life: FleetLife) => void;
  readonly #reach = new Map<FleetLife, Reach>();
  #timer: Timer | null = null;

  constructor(fleet: Fleet, fail: (message: string, details: string, life: FleetLife) => void) {
    this.#fleet = fleet;
    this.#fail = fail;
  }

  start(): void {
    this.#timer = this.#fleet.clock.setTimer(LOOK_EVERY_MS, () => {
      this.start();
      this.#look();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #look(): void {
    const { lives, members, nowMs } = this.#fleet;
    for (const life of this.#reach.keys()) if (!lives.includes(life)) this.#reach.delete(life);
    for (const life of lives) {
      if (members.includes(life)) {
        this.#reach.delete(life);
        continue;
      }
      const reach = this.#reach.get(life) ?? { bornAtMs: nowMs, sinceMs: null, isStray: false };
      this.#reach.set(life, reach);
      if (!this.#isReached(life)) reach.sinceMs = null;
      else reach.sinceMs ??= nowMs;
      if (!this.#fleet.isStray(life)) continue;
      if (!reach.isStray && !life.isBack) this.#founds(life, reach);
      reach.isStray = true;
      life.process.enter(ENTRY.client, 0, () => void this.#ask(life, reach));
    }
  }

  #isReached({ address, process }: FleetLife): boolean {
    const { members, network, nowMs, lookupsHangUntilMs } = this.#fleet;
    if (nowMs < lookupsHangUntilMs) return false;
    const to = formatAddress(address);
    const reaches = (member: FleetLife): boolean =>
      member.process.running && network.reaches(formatAddress(member.address), to);
    return process.running && members.some(reaches);
  }

  /** Where messages are lost or late, all that were to tell it may have been. */
  #founds(life: FleetLife, { bornAtMs, sinceMs }: Reach): void {
    const { lossRate, tailRate } = this.#fleet.network.conditions;
    if (sinceMs !== bornAtMs || lossRate > 0 || tailRate > 0) return;
    this.#fail(
      "nothing is founded at an address that members of a cluster reach",
      `from its start at ${bornAtMs} ms on`,
      life,
    );
  }

  /** Some are only read from: they stay empty, and may give their cluster up. */
  async #ask(life: FleetLife, reach: Reach): Promise<void> {
    const { cache } = life.node;
    const options = { timeoutMs: TIMEOUT_MS };
    const requests = [() => cache.get("stray", options), () => cache.consistentGet("stray", options)];
    if (life.process.number % 2 === 0)
      requests.push(async () => String(await cache.put("stray", "value", options)));
    const answered = await Promise.all(requests.map(isAnswered));
    const reachedForMs = reach.sinceMs === null ? 0 : this.#fleet.nowMs - reach.sinceMs;
    if (!answered.includes(true) || reachedForMs <= MOMENT_MS + GRACE_MS) return;
    const details = `a member of the first cluster has reached it for ${reachedForMs.toFixed(0)} ms`;
    this.#fail("nobody is answered from a second cluster", details, life);
  }
}

async function isAnswered(request: () => Promise<unknown>): Promise<boolean> {
  try {
    await request();
    return true;
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return false;
  }
}
