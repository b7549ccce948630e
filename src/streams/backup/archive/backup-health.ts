/** The health of the backup on the writing node: its newest restorable state, and which tasks failed at their last attempt. */
import type { Member } from "../../../fleet/member/member.ts";

/** A task that keeps failing is logged this often. */
const LOG_AGAIN_MS = 30_000;

export class BackupHealth {
  /** A restore has every write acknowledged before this time on the monotonic clock; null: no restorable state is known. */
  asOfMs: number | null;
  readonly #node: Pick<Member, "clock" | "log">;
  readonly #onFailure: (what: string, reason: string) => void;
  readonly #failing = new Map<string, { readonly reason: string; readonly loggedAtMs: number }>();
  #isClosed = false;

  constructor(
    node: Pick<Member, "clock" | "log">,
    asOfMs: number | null,
    onFailure: (what: string, reason: string) => void,
  ) {
    this.#node = node;
    this.asOfMs = asOfMs;
    this.#onFailure = onFailure;
  }

  /** Whether changes have failed to be stored, and none was stored since. */
  get isFailing(): boolean {
    return this.#failing.has("the backup");
  }

  /** Describes the most important task that is failing. */
  get failure(): string | null {
    const [what = ""] = this.#failing.has("the backup") ? ["the backup"] : this.#failing.keys();
    const failing = this.#failing.get(what);
    return failing === undefined ? null : `${what} failed: ${failing.reason}`;
  }

  stored(asOfMs: number): void {
    this.asOfMs = asOfMs;
    this.succeeded("the backup");
  }

  /** Records the outcome of `task`. Never rejects. */
  attempt(what: string, task: () => Promise<unknown>): Promise<void> {
    return task().then(
      () => this.succeeded(what),
      (error: unknown) => this.failed(what, error),
    );
  }

  succeeded(what: string): void {
    this.#failing.delete(what);
  }

  failed(what: string, error: unknown): void {
    if (this.#isClosed) return;
    const { clock, log } = this.#node;
    const reason = error instanceof Error ? error.message : String(error);
    const before = this.#failing.get(what);
    this.#onFailure(what, reason);
    if (before?.reason === reason && clock.nowMs() - before.loggedAtMs < LOG_AGAIN_MS) return;
    this.#failing.set(what, { reason, loggedAtMs: clock.nowMs() });
    log("error", `${what} failed and will be repeated: ${reason}`);
  }

  /** Ignores all later failures, because the tasks are interrupted on purpose. */
  close(): void {
    this.#isClosed = true;
  }
}
