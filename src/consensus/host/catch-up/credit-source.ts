/** Whatever writes must not outrun is a source of credit, which the leader's admission asks. @see docs/decisions/0081-overload.md */
// @public

/** `pending`: earlier writes, whose size is only estimated, may fill the node. */
export type DelayCause = "copy" | "merge" | "consumer" | "eviction" | "split" | "follower" | "pending";

export interface WriteCost {
  /** The bytes that enter the log before the write. A write may overdraw a credit, or a very large one would never pass. */
  readonly logBytes: number;
  readonly op: { readonly type: string };
  /** What the write adds to its shard. Reading it decodes the write. */
  readonly growth: { readonly bytes: number; readonly entries: number };
}

export interface CreditSource {
  readonly cause: DelayCause;
  covers(write: WriteCost): boolean;
  /** The bytes per second that the sessions share without credit. Default 0. */
  readonly sharedRate?: number;
  /** Returns whether a write passes because it would otherwise fail. Default false. */
  yields?(): boolean;
  onDelay?(): void;
  /** `logEnd` is the total size of all entries so far. */
  tick?(elapsedMs: number, logEnd: number): void;
}

/** The rates are averages over about this many ticks. */
const AVERAGED_TICKS = 10;
/** Writers keep a share of their rate, or a rate in bytes per second if that is less. They keep more beside a receiver that may be slow. */
const FLOOR = Object.freeze({ share: 1 / 10, rate: 1024 * 1024, slowReceiverShare: 1 / 4 });
/** A copy that earns less than the writers' floor for this many ticks stops slowing them. Until then they get the floor. */
const SLOW_TICKS_MAX = 30;
/** The sessions share this part of the earned rate. The rest repays any overdraft. */
const SHARED_PART = 3 / 4;

/** A copy of a shard, which earns credit as it proceeds. It delays writes, but never makes them fail. All amounts are bytes of the log. */
export abstract class PacedCopy implements CreditSource {
  readonly cause: DelayCause = "copy";
  /** The amount that may still be written without slowing. It is negative after an overdraft. */
  abstract readonly creditBytes: number;
  /** The total credit that the copy has earned by its progress. */
  abstract readonly earnedBytes: number;
  /** Whether the receiver may have fallen behind only because it is slow, so that it would do so again. */
  mayBeSlow = false;
  hasDelayed = false;
  sharedRate = 0;
  #last: { readonly earnedBytes: number; readonly logEnd: number } | null = null;
  readonly #rates = { earned: 0, written: 0, demand: 0 };
  #ticks = 0;
  #slowTicks = 0;

  /** The credit that one written byte costs at present. */
  get costFactor(): number {
    return 1;
  }

  covers({ logBytes }: WriteCost): boolean {
    return this.#slowTicks > SLOW_TICKS_MAX || this.creditBytes >= logBytes;
  }

  yields(): boolean {
    return true;
  }

  onDelay(): void {
    this.hasDelayed = true;
  }

  tick(elapsedMs: number, logEnd: number): void {
    const [rates, last, { earnedBytes }] = [this.#rates, this.#last, this];
    this.#last = { earnedBytes, logEnd };
    if (last === null) return;
    const weight = 1 / Math.min(++this.#ticks, AVERAGED_TICKS);
    rates.earned += weight * ((1_000 * (earnedBytes - last.earnedBytes)) / elapsedMs - rates.earned);
    rates.written += weight * ((1_000 * (logEnd - last.logEnd)) / elapsedMs - rates.written);
    // The first ticks may have seen only a burst.
    rates.demand = Math.max(rates.demand, rates.written * Math.min(1, this.#ticks / AVERAGED_TICKS));
    const { share, rate, slowReceiverShare } = FLOOR;
    const floor = this.mayBeSlow ? slowReceiverShare * rates.demand : Math.min(share * rates.demand, rate);
    this.#slowTicks = rates.earned <= floor ? this.#slowTicks + 1 : 0;
    this.sharedRate = Math.max(floor, SHARED_PART * rates.earned) / this.costFactor;
  }
}
