/** The holders and waiters of one lock, and the rule for granting it. */
import { SHARED, type TicketRecord } from "./lock-records.ts";

export type Ticket = { -readonly [Field in keyof TicketRecord]: TicketRecord[Field] } & {
  readonly lock: LockQueue;
};

export class LockQueue {
  readonly name: string;
  /** The holders, in token order. Either all are readers or none is. */
  readonly holders = new Set<Ticket>();
  /** The waiters, ordered by `place`. */
  waiters: Ticket[] = [];
  /** The ticket that stands in for key-based clients, if any. */
  standIn: Ticket | null = null;

  constructor(name: string) {
    this.name = name;
  }

  get isEmpty(): boolean {
    return this.holders.size === 0 && this.waiters.length === 0;
  }

  get firstHolder(): Ticket | undefined {
    return this.holders.values().next().value;
  }

  /** Whether a request with `permits` fits beside the holders and `keyLeases` key-based holders. */
  admits(permits: number, keyLeases: number): boolean {
    if (permits !== SHARED) return this.holders.size + keyLeases < permits;
    return keyLeases === 0 && (this.firstHolder?.permits ?? SHARED) === SHARED;
  }

  enqueue(ticket: Ticket): void {
    this.waiters.splice(this.#indexAfter(ticket.place), 0, ticket);
  }

  remove(ticket: Ticket): void {
    if (ticket.state !== "waiting") this.holders.delete(ticket);
    else this.waiters.splice(this.waiters.lastIndexOf(ticket, this.#indexAfter(ticket.place) - 1), 1);
  }

  /** The index of the first waiter behind `place`. */
  #indexAfter(place: number): number {
    let [low, high] = [0, this.waiters.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.waiters[middle] as Ticket).place <= place) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
