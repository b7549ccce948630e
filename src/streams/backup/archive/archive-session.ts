/**
 * One attempt to keep the backup location up to date: it claims the location, continues the latest chain, checks it, and starts new ones
 * on schedule or at damage. It ends when it is closed or deposed, or the current chain fails. @see docs/decisions/0013-backups.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { KeyedRecord } from "../../../keyspaces/eventual/replica.ts";
import { encodeItem } from "../history/history-item.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import { CLOCK_SKEW_MS } from "../history/timeline.ts";
import type { BackupHealth } from "./backup-health.ts";
import { type ChainCheck, ChainDamage } from "./chain-check.ts";
import { ChainWriter, type WriterDeps } from "./chain-writer.ts";
import type { Claim } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, chainOf, HEADS, type Head, headOf, listHeads } from "./layout.ts";
import { ObjectArchived } from "./object-archived.ts";
import { Deposed, type Ownership } from "./ownership.ts";
import { SMALL_MS } from "./restore-cost.ts";
import { deleteChain } from "./retention.ts";
import { LocationRefused } from "./succession.ts";

/** Counters of requests for a full backup. A full backup satisfies all requests that were made before it began. */
export interface FullBackups {
  requested: number;
  completed: number;
  /** The requests in progress with `--take-over`. */
  takeOvers: number;
  /** The latest chain must not be continued. */
  isChainBroken: boolean;
  /** The number of full backups written, whether requested or not. */
  written: number;
}

/** The dependencies of a session, all of which outlive it. */
export interface SessionDeps extends WriterDeps {
  readonly ownership: Ownership;
  readonly check: ChainCheck;
  readonly health: BackupHealth;
  readonly fulls: FullBackups;
}

/** Heartbeat intervals. Each heartbeat is a billed upload, so an idle writer sends just enough to keep the lease if one fails. */
const HEARTBEAT_MS = Object.freeze({ busy: 2_000, idle: 5_000 });
/** The pause between two checks grows with the chain, since each lists all of it. */
const CHECK_MS = Object.freeze({ min: 3_000, perSegment: 10, idle: 30_000 });
/** Replicas may report a change late, so the last measurement is repeated once. */
const MEASURE_MS = Object.freeze({ changed: 250, again: 2_000 });
/** A busy writer has fallen behind if it is late by this much, beyond its interval and the time of a full backup. */
const BEHIND_MS = 5_000;
/** Each segment records the holes of its chain, so their number is limited. */
const SPANS_MAX = 8;
/** The time budgets for reading segments back: in a periodic check, and in a check that a flush waits for. */
const READ_BACK_MS = Object.freeze({ periodic: 10_000, urgent: 1_000 });
const FULL_RETRY_MS = 60_000;

export class ArchiveSession {
  /** Whether the session has written its claim, and so has shown that it can write to the location. */
  hasClaimed = false;
  readonly #deps: SessionDeps;
  /** The chain that a restore would use; null while there is none, or it is being replaced. */
  #current: { readonly writer: ChainWriter; readonly head: Head } | null = null;
  readonly #writers = new Set<ChainWriter>();
  #fullDueAtMs = Number.NEGATIVE_INFINITY;
  /** The writer whose chain would take much longer to restore than a new full backup, or null. */
  #outgrown: ChainWriter | null = null;
  #failure: unknown = null;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
  }

  /** Runs the session. The promise never resolves, and rejects when the session ends. */
  async run(): Promise<never> {
    const { node, ownership, fulls } = this.#deps;
    const claim = await this.#claim();
    this.hasClaimed = true;
    this.#keepRenewing();
    this.#keepChecking();
    this.#keepMeasuring();
    if (fulls.isChainBroken || !(await this.#resume(claim))) await this.#writeFull(claim);
    for (let tried = fulls.completed; ;) {
      const isDue = (): boolean =>
        this.#current === null ||
        fulls.requested > tried ||
        this.#isBehind(this.#current.writer) ||
        (this.#isReplaceable(this.#current.writer) && !node.lifecycle.isEnding);
      await this.#until(isDue, Number.POSITIVE_INFINITY);
      tried = fulls.requested;
      await ownership.confirm();
      if (await this.#writeFull(await this.#claim())) continue;
      const retryMs = Math.min(FULL_RETRY_MS, node.options.backupFullIntervalMs);
      await this.#until(() => this.#current === null || fulls.requested > tried, retryMs);
      this.#fullDueAtMs = node.clock.nowMs();
    }
  }

  /** Passes the progress of the current chain on to the health and the claim. */
  report(): void {
    const writer = this.#current?.writer;
    if (writer === undefined || writer.asOfMs === null) return;
    this.#deps.health.stored(writer.asOfMs);
    this.#deps.ownership.tail = writer.tail;
  }

  /** Stores `records` and every write acknowledged so far, and checks the chain. Returns whether a restore would find them. */
  async flush(records: AsyncIterable<KeyedRecord> | readonly KeyedRecord[]): Promise<boolean> {
    const current = this.#current;
    if (current === null) return false;
    for await (const keyed of records) for (const writer of this.#writers) writer.addEventual(keyed);
    if (await current.writer.flush()) await this.#check(READ_BACK_MS.urgent);
    this.report();
    return this.#current === current;
  }

  close(failure: unknown = new CremaError("CREMA_CLOSED", "the backup was stopped")): void {
    this.#failure ??= failure;
    this.#current = null;
    for (const writer of this.#writers) this.#retire(writer);
  }

  #isReplaceable(writer: ChainWriter): boolean {
    return (
      this.#deps.node.clock.nowMs() >= this.#fullDueAtMs ||
      (writer === this.#outgrown && !writer.isWithinLargeEntry) ||
      writer.hasClockStepped ||
      !writer.hasProgress ||
      writer.timeline.spans.length > SPANS_MAX
    );
  }

  /** Whether changes arrive faster than the store takes them, so that a full backup would be up to date sooner. */
  #isBehind({ isBusy, lagMs, excusedLagMs }: ChainWriter, fullMs = this.#deps.dataCost.ms): boolean {
    return isBusy && lagMs > excusedLagMs + this.#deps.node.options.backupIntervalMs + BEHIND_MS + fullMs;
  }

  #keepRenewing(): void {
    const { node, ownership } = this.#deps;
    let renewedAtMs = node.clock.nowMs();
    void this.#repeat(
      "renewing the claim",
      (pausedMs) =>
        pausedMs >= HEARTBEAT_MS.busy &&
        (ownership.hasNewTail ||
          node.lifecycle.isEnding ||
          node.clock.nowMs() - renewedAtMs >= HEARTBEAT_MS.idle),
      async () => {
        const startedAtMs = node.clock.nowMs();
        await ownership.renew();
        renewedAtMs = startedAtMs;
      },
    );
  }

  #keepChecking(): void {
    const { ownership } = this.#deps;
    let checked: { readonly writer: ChainWriter; readonly changes: number } | null = null;
    const isDue = (pausedMs: number): boolean => {
      const writer = this.#current?.writer;
      if (writer === undefined) return false;
      const isIdle =
        checked?.writer === writer && checked.changes === writer.changes && !ownership.wasClaimLost;
      return pausedMs >= Math.max(isIdle ? CHECK_MS.idle : CHECK_MS.min, CHECK_MS.perSegment * writer.length);
    };
    void this.#repeat("checking the backup", isDue, async () => {
      const writer = this.#current?.writer;
      const state = writer && { writer, changes: writer.changes };
      checked = null;
      if (await this.#check(READ_BACK_MS.periodic)) checked = state ?? null;
    });
  }

  /** Measures the data again after a writer has stored changes, because only those can change its size. */
  #keepMeasuring(): void {
    const { dataCost } = this.#deps;
    const totalMs = (): number => [...this.#writers].reduce((sum, { costMs }) => sum + costMs, 0);
    let measured = { totalMs: 0, isRepeated: true };
    void this.#repeat(
      "measuring the data",
      (pausedMs) =>
        totalMs() > SMALL_MS &&
        (totalMs() === measured.totalMs
          ? !measured.isRepeated && pausedMs >= MEASURE_MS.again
          : pausedMs >= MEASURE_MS.changed),
      async () => {
        const writer = this.#current?.writer;
        const [costMs, sumMs] = [writer?.costMs ?? 0, totalMs()];
        if (!(await dataCost.measure())) return;
        measured = { totalMs: writer === undefined ? 0 : sumMs, isRepeated: sumMs === measured.totalMs };
        this.#outgrown = dataCost.isOutgrownBy(costMs) ? (writer ?? null) : null;
      },
    );
  }

  async #claim(): Promise<Claim> {
    const { ownership, fulls } = this.#deps;
    const view = await ownership.admission(
      () => fulls.takeOvers > 0,
      (ms) => this.#until(() => false, ms),
    );
    this.#throwIfEnded();
    return ownership.claim(view);
  }

  /** Takes the latest chain over. Returns false if there is none that this cluster can continue. */
  async #resume(claim: Claim): Promise<boolean> {
    const { node, store, fulls } = this.#deps;
    // The heads are listed after claiming, so the listing has everything that the previous writer has reported as stored.
    const heads = await listHeads(store, claim.tail?.chain);
    const latest = heads.at(-1);
    if (latest?.chain.generation !== claim.generation) return false;
    const { chain } = latest;
    const writer = this.#newWriter(chain, claim);
    try {
      await store.get(`${HEADS}/${latest.name}`, "current-key");
      await writer.resume();
    } catch (error) {
      if (error instanceof KeyMismatch && !error.hasKeys && fulls.takeOvers === 0)
        throw new LocationRefused("the backups are encrypted, and this node has no --backup-key-file");
      this.#abandonChain(writer, error);
      return false;
    }
    const nowMs = node.clock.wallMs();
    await this.#announce(writer, nowMs);
    // A deposed writer may have announced another chain meanwhile, and then prunes this one.
    const isAlone = (await listHeads(store, chain.name)).at(-2)?.name === latest.name;
    const ageMs = nowMs - (heads.find((head) => head.chain.name === chain.name)?.timeMs ?? 0);
    if (isAlone && ageMs > -CLOCK_SKEW_MS)
      this.#fullDueAtMs = node.clock.nowMs() + node.options.backupFullIntervalMs - ageMs;
    return true;
  }

  /** Writes a full backup while the current chain continues. Returns false after a failure that has left that chain intact. */
  async #writeFull(claim: Claim, wasOutrun = false): Promise<boolean> {
    const { node, store, check, health, fulls, dataCost } = this.#deps;
    const { requested } = fulls;
    const writer = this.#newWriter(chainOf(claim.generation, claim.cluster, claim.writer), claim);
    dataCost.fullBegins();
    const discard = async (): Promise<void> => {
      this.#retire(writer);
      if (writer.length > 0)
        await health.attempt("deleting old backups", () => deleteChain(store, writer.chain, []));
    };
    // Before the first upload, turning to the spool wastes nothing.
    const isOverloaded = (): boolean =>
      wasOutrun ||
      (this.#current !== null && this.#isBehind(this.#current.writer, writer.length === 0 ? 0 : dataCost.ms));
    let isWritten: boolean;
    try {
      isWritten = await writer.writeSnapshots(isOverloaded);
    } catch (error) {
      await discard();
      if (this.#current === null) throw this.#failure ?? error;
      health.failed("the full backup", error);
      return false;
    }
    if (!isWritten) {
      await discard();
      return this.#writeFull(await this.#claim(), true);
    }
    // A restore prefers the new chain as soon as it is complete, so further progress of the old one must not be reported.
    const previous = this.#current?.writer;
    this.#current = null;
    if (previous !== undefined) void this.#endWhenBehind(previous);
    const timeMs = await writer.complete();
    dataCost.fullCompleted(writer.dataSample);
    await Promise.all([
      previous && this.#overlap(previous, writer),
      check.run(writer.chain, writer.length, 0),
    ]);
    await this.#announce(writer, timeMs);
    this.#fullDueAtMs = node.clock.nowMs() + node.options.backupFullIntervalMs;
    fulls.completed = requested;
    fulls.written++;
    this.#deps.uploads.hasSpoolFailed = false;
    fulls.isChainBroken = false;
    health.succeeded("the full backup");
    this.report();
    node.log("info", `completed the full backup ${writer.chain.name}`);
    return true;
  }

  /** Ends the chain `previous` once it covers all times up to the start of `next`. */
  async #overlap(previous: ChainWriter, next: ChainWriter): Promise<void> {
    const { node } = this.#deps;
    // The clocks of other leaders may be ahead.
    const aheadMs = next.timeline.eventMs - node.clock.wallMs();
    if (aheadMs > 0 && aheadMs < CLOCK_SKEW_MS) await this.#until(() => false, aheadMs);
    await previous.flush();
    if (!previous.isClosed) this.#end(previous);
  }

  /** Ends `previous` if it falls behind. That frees the store's bandwidth for the next chain, but leaves a hole before it. */
  async #endWhenBehind(previous: ChainWriter): Promise<void> {
    await this.#deps.node.waitFor(
      () => previous.isClosed || this.#isBehind(previous),
      Number.POSITIVE_INFINITY,
    );
    if (!previous.isClosed) this.#end(previous);
  }

  #end(writer: ChainWriter): void {
    const { ownership } = this.#deps;
    ownership.tail = writer.tail ?? ownership.tail;
    this.#retire(writer);
  }

  /** Writes the head of a chain and makes it the current one. The head also records where the previous chain ends. */
  async #announce(writer: ChainWriter, timeMs: number): Promise<void> {
    const { uploads, ownership } = this.#deps;
    this.#throwIfEnded();
    const head = headOf(writer.chain, writer.name, timeMs);
    const name = `${HEADS}/${head.name}`;
    await uploads.put(name, encodeItem({ type: "end", name, note: JSON.stringify(ownership.tail) }));
    await ownership.confirm();
    this.#throwIfEnded();
    this.#current = { writer, head };
    writer.follow().catch((error: unknown) => {
      // This also applies to a chain that is being replaced, because it would end before its successor begins.
      if (!writer.isClosed) this.close(error);
    });
  }

  /** Returns whether the current chain is intact and wholly read back. */
  async #check(budgetMs: number): Promise<boolean> {
    const current = this.#current;
    if (current === null) return false;
    const { writer, head } = current;
    try {
      const latest = (await listHeads(this.#deps.store, writer.chain.name)).at(-1)?.name ?? "";
      // A writer of release 0.3.0 takes no claim.
      if (latest > head.name) throw new Deposed();
      if (latest < head.name) throw new HistoryDamage(`${HEADS}/${head.name} is missing`);
      return await this.#deps.check.run(writer.chain, writer.length, budgetMs);
    } catch (error) {
      if (this.#current === current) this.#abandonChain(writer, error);
      return false;
    }
  }

  /** Ends the latest chain, so that a full backup follows. Throws `error` unless it is a fault of that chain. */
  #abandonChain(writer: ChainWriter, error: unknown): void {
    const { node, health, fulls } = this.#deps;
    this.#throwIfEnded();
    if (error instanceof KeyMismatch) node.log("info", "the backup key has changed, so a new chain begins");
    else if (error instanceof HistoryDamage || error instanceof ObjectArchived)
      health.failed("the backup", error);
    else throw error;
    health.asOfMs = error instanceof ChainDamage ? writer.asOfBefore(error.sequence) : null;
    fulls.isChainBroken = true;
    this.#current = null;
    this.#retire(writer);
  }

  #newWriter(chain: Chain, claim: Claim): ChainWriter {
    this.#throwIfEnded();
    const { ownership } = this.#deps;
    const writer = new ChainWriter(this.#deps, chain, claim.writer, () => ownership.confirm());
    this.#writers.add(writer);
    return writer;
  }

  #retire(writer: ChainWriter): void {
    writer.close();
    this.#writers.delete(writer);
  }

  /** Runs `task` whenever it is due, until the session ends. A failure of the store does not end it. */
  async #repeat(
    what: string,
    isDue: (pausedMs: number) => boolean,
    task: () => Promise<void>,
  ): Promise<void> {
    const { node, health } = this.#deps;
    for (;;) {
      const sinceMs = node.clock.nowMs();
      await node.waitFor(
        () => this.#failure !== null || isDue(node.clock.nowMs() - sinceMs),
        Number.POSITIVE_INFINITY,
      );
      if (this.#failure !== null) return;
      await health.attempt(what, () =>
        task().catch((error: unknown) => {
          if (error instanceof Deposed) this.close(error);
          if (this.#failure === null) throw error;
        }),
      );
    }
  }

  async #until(condition: () => boolean, timeoutMs: number): Promise<void> {
    await this.#deps.node.waitFor(() => this.#failure !== null || condition(), timeoutMs);
    this.#throwIfEnded();
  }

  #throwIfEnded(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}
