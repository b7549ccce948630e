/**
 * One attempt to keep the backup location up to date: it claims the location, continues the latest chain, checks it, and starts new ones
 * on schedule or at damage. It ends when it is closed or deposed, or the current chain fails. @see docs/decisions/0013-backups.md
 */
import { CremaError } from "../../base/errors.ts";
import type { KeyedRecord } from "../../eventual/replica.ts";
import type { ObjectStore } from "../../ports/object-store.ts";
import type { BackupNode } from "../cut.ts";
import { encodeItem } from "../history/history-item.ts";
import { CLOCK_SKEW_MS, HistoryDamage } from "../history/restore-point.ts";
import type { BackupHealth } from "./backup-health.ts";
import { type ChainCheck, ChainDamage } from "./chain-check.ts";
import { ChainWriter } from "./chain-writer.ts";
import type { Claim } from "./claims.ts";
import { KeyMismatch } from "./key-mismatch.ts";
import { type Chain, chainOf, HEADS, type Head, headOf, listHeads } from "./layout.ts";
import { ObjectArchived } from "./object-archived.ts";
import { Deposed, type Ownership } from "./ownership.ts";
import { deleteChain } from "./retention.ts";
import { LocationRefused } from "./succession.ts";

/** Requests for a full backup, counted. One that begins after a request satisfies it. */
export interface FullBackups {
  requested: number;
  completed: number;
  /** The requests in progress with `--take-over`. */
  takeOvers: number;
  /** The latest chain must not be continued. */
  isChainBroken: boolean;
}

/** All of these outlive the session. */
export interface SessionDeps {
  readonly node: BackupNode;
  readonly store: ObjectStore;
  readonly ownership: Ownership;
  readonly check: ChainCheck;
  readonly health: BackupHealth;
  readonly fulls: FullBackups;
}

const HEARTBEAT_MS = 2_000;
/** The pause between two checks grows with the chain, since each lists all of it. */
const CHECK_MS = Object.freeze({ min: 3_000, perSegment: 10 });
/** For reading segments back: in a periodic check, and in one that something waits for. */
const READ_BACK_MS = Object.freeze({ periodic: 10_000, urgent: 1_000 });
const FULL_RETRY_MS = 60_000;

export class ArchiveSession {
  readonly #deps: SessionDeps;
  /** The chain that a restore would use; null while there is none, or it is being replaced. */
  #current: { readonly writer: ChainWriter; readonly head: Head } | null = null;
  readonly #writers = new Set<ChainWriter>();
  #fullDueAtMs = Number.NEGATIVE_INFINITY;
  #failure: unknown = null;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
  }

  /** It only ends by rejecting. */
  async run(): Promise<never> {
    const { node, ownership, fulls } = this.#deps;
    const claim = await this.#claim();
    void this.#repeat(
      "renewing the claim",
      () => HEARTBEAT_MS,
      () => ownership.renew(),
    );
    void this.#repeat(
      "checking the backup",
      () => Math.max(CHECK_MS.min, CHECK_MS.perSegment * (this.#current?.writer.length ?? 0)),
      () => this.#check(READ_BACK_MS.periodic),
    );
    if (fulls.isChainBroken || !(await this.#resume(claim))) await this.#writeFull(claim);
    for (let tried = fulls.completed; ; ) {
      const isScheduled = (): boolean =>
        node.clock.nowMs() >= this.#fullDueAtMs || this.#current?.writer.hasClockStepped === true;
      const isDue = (): boolean =>
        this.#current === null || fulls.requested > tried || (isScheduled() && !node.lifecycle.isEnding);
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
    this.#deps.ownership.tail = { chain: writer.chain.name, sequence: writer.length - 1 };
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
    // Listed after the claim, so it has everything that the previous writer has reported as stored.
    const heads = await listHeads(store);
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
      this.#giveUp(writer, error);
      return false;
    }
    const nowMs = node.clock.wallMs();
    await this.#announce(writer, nowMs);
    // A deposed writer may have announced another chain meanwhile, and then prunes this one.
    const isAlone = (await listHeads(store)).at(-2)?.name === latest.name;
    const ageMs = nowMs - (heads.find((head) => head.chain.name === chain.name)?.timeMs ?? 0);
    if (isAlone && ageMs > -CLOCK_SKEW_MS)
      this.#fullDueAtMs = node.clock.nowMs() + node.options.backupFullIntervalMs - ageMs;
    return true;
  }

  /** The current chain goes on meanwhile. Returns false after a failure that has left it intact. */
  async #writeFull(claim: Claim): Promise<boolean> {
    const { node, store, check, health, fulls } = this.#deps;
    const { requested } = fulls;
    const writer = this.#newWriter(chainOf(claim.generation, claim.cluster, claim.writer), claim);
    try {
      await writer.writeSnapshots();
    } catch (error) {
      this.#retire(writer);
      if (writer.length > 0)
        await health.attempt("deleting old backups", () => deleteChain(store, writer.chain, []));
      if (this.#current === null) throw this.#failure ?? error;
      health.failed("the full backup", error);
      return false;
    }
    // A restore prefers the new chain as soon as it is complete, so further progress of the old one must not be reported.
    const previous = this.#current?.writer;
    this.#current = null;
    await writer.complete();
    const completedAtMs = node.clock.wallMs();
    // The old chain serves every moment before the new one.
    await Promise.all([previous?.flush(), check.run(writer.chain, writer.length, 0)]);
    if (previous !== undefined) this.#retire(previous);
    await this.#announce(writer, completedAtMs);
    this.#fullDueAtMs = node.clock.nowMs() + node.options.backupFullIntervalMs;
    fulls.completed = requested;
    fulls.isChainBroken = false;
    health.succeeded("the full backup");
    this.report();
    node.log("info", `completed the full backup ${writer.chain.name}`);
    return true;
  }

  async #announce(writer: ChainWriter, timeMs: number): Promise<void> {
    const { store, ownership } = this.#deps;
    this.#throwIfEnded();
    const head = headOf(writer.chain, writer.name, timeMs);
    const name = `${HEADS}/${head.name}`;
    await store.put(name, encodeItem({ type: "end", name }));
    await ownership.confirm();
    this.#throwIfEnded();
    this.#current = { writer, head };
    writer.follow().catch((error: unknown) => {
      // Also while the chain is being replaced: it would end before its successor begins.
      if (!writer.isClosed) this.close(error);
    });
  }

  async #check(budgetMs: number): Promise<void> {
    const current = this.#current;
    if (current === null) return;
    const { writer, head } = current;
    try {
      const latest = (await listHeads(this.#deps.store)).at(-1)?.name ?? "";
      // A writer of release 0.3.0 takes no claim.
      if (latest > head.name) throw new Deposed();
      if (latest < head.name) throw new HistoryDamage(`${HEADS}/${head.name} is missing`);
      await this.#deps.check.run(writer.chain, writer.length, budgetMs);
    } catch (error) {
      if (this.#current === current) this.#giveUp(writer, error);
    }
  }

  /** Ends the latest chain, so that a full backup follows. Throws `error` unless it is a fault of that chain. */
  #giveUp(writer: ChainWriter, error: unknown): void {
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
    const { node, store, ownership } = this.#deps;
    const writer = new ChainWriter(node, store, chain, claim.writer, () => ownership.confirm());
    this.#writers.add(writer);
    return writer;
  }

  #retire(writer: ChainWriter): void {
    writer.close();
    this.#writers.delete(writer);
  }

  /** Runs `task` until the session ends. A failure of the store does not end it. */
  async #repeat(what: string, pauseMs: () => number, task: () => Promise<void>): Promise<void> {
    const { node, health } = this.#deps;
    while (!(await node.waitFor(() => this.#failure !== null, pauseMs())))
      await health.attempt(what, () =>
        task().catch((error: unknown) => {
          if (error instanceof Deposed) this.close(error);
          if (this.#failure === null) throw error;
        }),
      );
  }

  async #until(condition: () => boolean, timeoutMs: number): Promise<void> {
    await this.#deps.node.waitFor(() => this.#failure !== null || condition(), timeoutMs);
    this.#throwIfEnded();
  }

  #throwIfEnded(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}
