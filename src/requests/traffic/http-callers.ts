/** The recent senders of HTTP requests for keys. Their connections are short and can change users, so they are counted by user and host. */

import type { Clock } from "../../foundation/ports/clock.ts";
import type { ActiveClient } from "../contracts/activity.ts";
import { RecentRate } from "./recent-rate.ts";

/** A full table forgets its oldest entry. A caller that is still active returns with its next request. */
const CALLERS_MAX = 1_024;

export class HttpCallers {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #callers = new Map<string, { user: string; address: string; rate: RecentRate }>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  record(user: string, address: string): void {
    const nowMs = this.#clock.nowMs();
    const key = `${address} ${user}`;
    let caller = this.#callers.get(key);
    if (caller === undefined) {
      const [oldest = ""] = this.#callers.keys();
      if (this.#callers.size >= CALLERS_MAX) this.#callers.delete(oldest);
      caller = { user, address, rate: new RecentRate(nowMs) };
      this.#callers.set(key, caller);
    }
    caller.rate.add(1, nowMs);
  }

  list(): readonly ActiveClient[] {
    return [...this.#callers.values()].flatMap(({ user, address, rate }) => {
      const perSecond = rate.perSecond(this.#clock.nowMs());
      return perSecond === 0 ? [] : { kind: "http", id: "", name: "", user, address, perSecond };
    });
  }
}
