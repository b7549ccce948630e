/**
 * Says who was refused for want of the secret: a member that was given none or an old one is looked for by its operator. Anybody can knock,
 * so there is one line at a time.
 */
const PERIOD_MS = 10_000;

export class Strangers {
  readonly #log: (message: string) => void;
  #toldAtMs = Number.NEGATIVE_INFINITY;
  #untold = 0;
  /** All, since the node started. */
  count = 0;

  constructor(log: (message: string) => void) {
    this.#log = log;
  }

  /** `host` was refused, `why` in words that follow "refused". */
  refused(host: string, why: string): void {
    this.count++;
    const nowMs = performance.now();
    if (nowMs - this.#toldAtMs < PERIOD_MS) {
      this.#untold++;
      return;
    }
    const others = this.#untold === 0 ? "" : `; ${this.#untold} more were refused since the last message`;
    this.#toldAtMs = nowMs;
    this.#untold = 0;
    this.#log(`refused ${host}: ${why}${others}`);
  }
}
