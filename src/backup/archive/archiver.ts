/**
 * One attempt of the system leader to keep the backup location up to date: it continues the latest chain, starts new ones on schedule
 * and prunes old ones. It ends when it is closed or the current chain fails. @see docs/decisions/0056-backups.md
 */
import { CremaError } from "../../base/errors.ts";
import type { ObjectStore } from "../../ports/object-store.ts";
import type { BackupNode } from "../cut.ts";
import { encodeItem } from "../history/history-item.ts";
import { HistoryDamage } from "../history/restore-point.ts";
import { ChainWriter } from "./chain-writer.ts";
import { type Chain, chainOf, HEADS, type Head, headOf, listChains, listHeads } from "./layout.ts";
import { prune } from "./retention.ts";

export interface ArchiverDeps {
  readonly node: BackupNode;
  readonly store: ObjectStore;
  /** Each name is higher than all that this cluster has used. */
  readonly newWriterName: () => string;
  /** The cluster whose history this one has restored, or null. */
  readonly predecessor: string | null;
  readonly onFailure: (what: string, error: unknown) => void;
}

/** How often the archiver looks for a successor and for expired chains, and repeats a failed full backup. */
const CHECK_MS = 60_000;

export class Archiver {
  /** Writes the chain that a restore would use; null before there is one. */
  current: ChainWriter | null = null;
  readonly #deps: ArchiverDeps;
  readonly #cluster: string;
  #next: ChainWriter | null = null;
  #head: Head | null = null;
  #fullAtMs = Number.NEGATIVE_INFINITY;
  #failure: unknown = null;

  constructor(deps: ArchiverDeps) {
    this.#deps = deps;
    this.#cluster = deps.node.control.clusterId ?? "";
  }

  /** It only ends by rejecting. */
  async run(): Promise<never> {
    const { node, store, onFailure } = this.#deps;
    const { clock, options } = node;
    const generation = await this.#begin();
    for (;;) {
      if (clock.wallMs() - this.#fullAtMs >= options.backupFullIntervalMs)
        await this.#writeFull(generation).catch((error: unknown) => {
          if (this.current === null || this.#failure !== null) throw this.#failure ?? error;
          onFailure("the full backup", error);
        });
      const heads = await this.#ownHeads();
      if (heads.at(-1)?.name !== this.#head?.name)
        throw new Error("the latest backup is no longer this node's");
      await prune(store, heads, clock.wallMs() - options.backupRetentionMs).catch((error: unknown) =>
        onFailure("deleting old backups", error),
      );
      await node.waitFor(() => this.#failure !== null, Math.min(CHECK_MS, options.backupFullIntervalMs));
      this.#throwIfEnded();
    }
  }

  close(failure: unknown = new CremaError("CREMA_CLOSED", "the backup was stopped")): void {
    this.#failure ??= failure;
    this.current?.close();
    this.#next?.close();
  }

  /** Takes the latest chain over if it is this cluster's. Returns the cluster's generation. */
  async #begin(): Promise<number> {
    const { node, store } = this.#deps;
    const heads = await this.#ownHeads();
    const chain = heads.at(-1)?.chain;
    if (chain?.cluster !== this.#cluster)
      return Math.max(chain?.generation ?? 0, (await listChains(store)).at(-1)?.generation ?? 0) + 1;
    const writer = this.#newWriter(() => chain);
    try {
      await writer.resume();
    } catch (error) {
      if (!(error instanceof HistoryDamage)) throw error;
      node.log("error", `the latest backup cannot be continued, so a full backup follows: ${error.message}`);
      writer.close();
      return chain.generation;
    }
    await this.#announce(writer);
    // A deposed writer may have announced another chain meanwhile, and then prunes this one.
    const isAlone = (await listHeads(store)).at(-2)?.name === heads.at(-1)?.name;
    if (isAlone) this.#fullAtMs = heads.find((head) => head.chain.name === chain.name)?.timeMs ?? 0;
    return chain.generation;
  }

  /** Rejects if the location holds the history of a cluster that this one does not continue. */
  async #ownHeads(): Promise<readonly Head[]> {
    const heads = await listHeads(this.#deps.store);
    const owner = heads.at(-1)?.chain.cluster;
    if (owner === undefined || owner === this.#cluster || owner === this.#deps.predecessor) return heads;
    throw new Error(
      `the location holds the backups of cluster ${owner}, which this cluster was not restored from; use another prefix, or found the cluster with --restore-from`,
    );
  }

  /** The current chain goes on meanwhile, so a long full backup does not widen the loss window. */
  async #writeFull(generation: number): Promise<void> {
    const { node } = this.#deps;
    const writer = this.#newWriter((name) => chainOf(generation, this.#cluster, name));
    try {
      await writer.writeFull();
      await this.#ownHeads();
    } catch (error) {
      writer.close();
      throw error;
    }
    // The head may be stored even if this fails, and the current chain is then no longer the latest.
    await this.#announce(writer).catch((error: unknown) => this.close(error));
    this.#throwIfEnded();
    this.#fullAtMs = node.clock.wallMs();
    node.log("info", `completed the full backup ${writer.chain.name}`);
  }

  #newWriter(chainFor: (name: string) => Chain): ChainWriter {
    this.#throwIfEnded();
    const { node, store, newWriterName } = this.#deps;
    const name = newWriterName();
    this.#next = new ChainWriter(node, store, chainFor(name), name);
    return this.#next;
  }

  async #announce(writer: ChainWriter): Promise<void> {
    this.#throwIfEnded();
    const head = headOf(writer.chain, writer.name, this.#deps.node.clock.wallMs());
    const name = `${HEADS}/${head.name}`;
    await this.#deps.store.put(name, encodeItem({ type: "end", name }));
    this.#head = head;
    this.current?.close();
    this.current = writer;
    writer.follow().catch((error: unknown) => {
      if (this.current === writer) this.close(error);
    });
  }

  #throwIfEnded(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}
