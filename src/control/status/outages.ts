/**
 * Groups that have had no leader for longer than an election takes: told once when it begins, whichever groups they are, and once when
 * it is over. This decides only what is worth telling; who looks says what is so, and when.
 */
import type { GroupId } from "../../foundation/base/ids.ts";

export interface OutageTimes {
  /** Who has no leader for a shorter time is electing one. */
  readonly patienceMs: number;
  /** Who has had a leader for so long has got over it. */
  readonly settledMs: number;
  /** Nothing is told sooner: machines that are started together are not there at the same moment. */
  readonly notBeforeMs: number;
}

/** Why nobody decides for a group: too few of its voters answer, or they have not agreed on a leader. */
export type Trouble = "no-majority" | "no-leader";

/** All times are those of the clock of who looks. */
export type OutageNews =
  | {
      readonly type: "begun";
      /** All that it concerns now, in order. */
      readonly groups: readonly GroupId[];
      /** Of the first of them. */
      readonly sinceMs: number;
    }
  | {
      readonly type: "over";
      /** All that were told of meanwhile, in order. */
      readonly groups: readonly GroupId[];
      readonly lastedMs: number;
      readonly requestsFailed: number;
    };

/** A group without a leader, or that has got one again a moment ago. */
interface Leaderless {
  readonly sinceMs: number;
  /** null: nobody leads it. */
  ledAgainAtMs: number | null;
  trouble: Trouble;
  isTold: boolean;
  requestsFailed: number;
}

/** What was told and is not over. */
interface Outage {
  readonly groups: Set<GroupId>;
  sinceMs: number;
  untilMs: number;
  requestsFailed: number;
}

export class Outages {
  readonly #times: OutageTimes;
  readonly #leaderless = new Map<GroupId, Leaderless>();
  #outage: Outage | null = null;

  constructor(times: OutageTimes) {
    this.#times = times;
  }

  /** A request found nobody who could decide it. It may notice sooner than who looks. */
  requestFailed(group: GroupId, nowMs: number): void {
    this.#entry(group, nowMs).requestsFailed++;
  }

  /** Whether requests to `group` have failed since it was last seen with a leader. */
  isAskedInVain(group: GroupId): boolean {
    return (this.#leaderless.get(group)?.requestsFailed ?? 0) > 0;
  }

  /** `leaderless`: every group that has no leader now. null: nothing is worth a word. */
  look(nowMs: number, leaderless: ReadonlyMap<GroupId, Trouble>): OutageNews | null {
    for (const [group, trouble] of leaderless) {
      const entry = this.#entry(group, nowMs);
      entry.trouble = trouble;
      entry.ledAgainAtMs = null;
    }
    for (const [group, entry] of this.#leaderless)
      if (!leaderless.has(group)) this.#isLed(group, entry, nowMs);
    if (nowMs < this.#times.notBeforeMs) return null;
    const entries = [...this.#leaderless.values()];
    if (entries.some((entry) => !entry.isTold && this.#isOverdue(entry, nowMs))) return this.#begin(nowMs);
    return entries.some(({ isTold }) => isTold) ? null : this.#end();
  }

  /** It turns out that others decide for every group. null: nothing was told. */
  end(nowMs: number): OutageNews | null {
    for (const [group, entry] of this.#leaderless) {
      entry.ledAgainAtMs ??= nowMs;
      this.#forget(group, entry);
    }
    return this.#end();
  }

  #entry(group: GroupId, nowMs: number): Leaderless {
    let entry = this.#leaderless.get(group);
    if (entry === undefined) {
      entry = {
        sinceMs: nowMs,
        ledAgainAtMs: null,
        trouble: "no-leader",
        isTold: false,
        requestsFailed: 0,
      };
      this.#leaderless.set(group, entry);
    }
    return entry;
  }

  /** Of what was told the end must last: a leader may be gone again at once. */
  #isLed(group: GroupId, entry: Leaderless, nowMs: number): void {
    entry.ledAgainAtMs ??= nowMs;
    if (!entry.isTold || nowMs - entry.ledAgainAtMs >= this.#times.settledMs) this.#forget(group, entry);
  }

  #forget(group: GroupId, { isTold, ledAgainAtMs, requestsFailed }: Leaderless): void {
    this.#leaderless.delete(group);
    if (!isTold || this.#outage === null) return;
    this.#outage.untilMs = Math.max(this.#outage.untilMs, ledAgainAtMs ?? 0);
    this.#outage.requestsFailed += requestsFailed;
  }

  #isOverdue({ sinceMs }: Leaderless, nowMs: number): boolean {
    return nowMs - sinceMs >= this.#times.patienceMs;
  }

  /** Names those as well that lost their majority only now: it is the same trouble. Others may still elect a leader in time. */
  #begin(nowMs: number): OutageNews {
    const down = [...this.#leaderless].filter(
      ([, entry]) =>
        entry.ledAgainAtMs === null &&
        (entry.isTold || entry.trouble === "no-majority" || this.#isOverdue(entry, nowMs)),
    );
    const sinceMs = Math.min(...down.map(([, entry]) => entry.sinceMs));
    this.#outage ??= { groups: new Set(), sinceMs, untilMs: sinceMs, requestsFailed: 0 };
    this.#outage.sinceMs = Math.min(this.#outage.sinceMs, sinceMs);
    for (const [group, entry] of down) {
      entry.isTold = true;
      this.#outage.groups.add(group);
    }
    return { type: "begun", groups: inOrder(down.map(([group]) => group)), sinceMs };
  }

  #end(): OutageNews | null {
    if (this.#outage === null) return null;
    const { groups, sinceMs, untilMs, requestsFailed } = this.#outage;
    this.#outage = null;
    return { type: "over", groups: inOrder(groups), lastedMs: untilMs - sinceMs, requestsFailed };
  }
}

function inOrder(groups: Iterable<GroupId>): readonly GroupId[] {
  return [...groups].sort((one, other) => one - other);
}
