/**
 * A key with a time-to-live of five seconds lives five seconds, whatever happens to leaders and clocks. Real time is what
 * the world counts; a node's clock may err by `clockDriftMax`. Two things are watched where a leader proposes them:
 *   - the removal of an expired key: at least its time-to-live has passed since its expiry was proposed;
 *   - the stamp of an entry: since any earlier entry that this leader has applied, machine time went no faster than real time.
 * Living longer than asked is allowed: the scenario `downtime` bounds that.
 * @see docs/decisions/0007; src/consensus/host/machine-clock.ts
 */

import { isSkipRecord } from "../../consensus/host/quarantine/skip-record.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { DataEntry, Entry } from "../../consensus/raft/entry.ts";
import type { Ready } from "../../consensus/raft/ready.ts";
import { groupOfShard, shardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { parentOf } from "../../foundation/sharding/shard-tree.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { UNVERSIONED_RULES } from "../../storage/shard/current-entry.ts";
import { EXPIRED_FIELDS } from "../../storage/shard/field-expiry.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { CopyBatch } from "../../storage/shard/merge/child-copy.ts";
import { type Batch, decodeBatch } from "../../storage/shard-codec/log-op-codec.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { IndexTail } from "./index-tail.ts";
import { PerGroup } from "./per-replica.ts";

export interface ExpiryNeverEarlyOptions {
  /** How much faster than real time a node's monotonic clock may run, as a fraction. Default 0. */
  readonly clockDriftMax?: number;
}

/** Stamps are whole milliseconds, rounded down. */
const ROUNDING_MS = 1;
/** Expiries of one group that are remembered, at least; the oldest are forgotten first. */
const EXPIRIES_KEPT_MIN = 10_000;

export class ExpiryNeverEarly implements Checker {
  readonly name = "expiry-never-early";
  readonly #context: CheckerContext;
  /** What a node's clock may count in one real millisecond. */
  readonly #rateMax: number;
  readonly #times = new PerGroup(() => new GroupTime());
  /** By cluster and group, of its latest generation. */
  readonly #newest = new Map<string, GroupTime>();

  constructor(context: CheckerContext, options: ExpiryNeverEarlyOptions = {}) {
    this.#context = context;
    this.#rateMax = 1 + (options.clockDriftMax ?? 0);
  }

  opened(life: Life, group: RaftGroup<unknown>): void {
    const { id, machine } = group;
    const time = this.#times.of(life, group);
    const name = `${life.node.clusterId} ${id}`;
    if (!time.wasOpened) this.#newest.set(name, time);
    time.wasOpened = true;
    time.timeOf = (shard) => this.#newest.get(`${life.node.clusterId} ${groupOfShard(shardId(shard))}`);
    const founding =
      machine instanceof ShardMachine ? machine.cache.fence?.placement.foundingShards : undefined;
    const parent = founding === undefined ? null : parentOf(shardOfGroup(id), founding);
    const ofParent = parent === null ? undefined : life.node.groups.get(groupOfShard(parent));
    if (ofParent !== undefined) time.parent ??= this.#times.of(life, ofParent);
  }

  /** Whoever proposes an entry is the first to persist it: followers get it in messages that leave afterwards. */
  ready(life: Life, group: RaftGroup<unknown>, { persist }: Ready): void {
    if (persist === null || persist.entries.length === 0 || !(group.machine instanceof ShardMachine)) return;
    const time = this.#times.of(life, group);
    for (const entry of persist.entries) {
      if (entry.kind !== "data" || isSkipRecord(entry.data) || time.isKnown(entry)) continue;
      const proposal = time.propose(entry, this.#context.nowMs());
      this.#checkStamp(life, group, entry, time, proposal);
      for (const { command } of proposal.batch.commands) {
        if (command.type === "remove-expired") this.#checkRemoval(life, group, entry, time, command.items);
      }
    }
  }

  applied(life: Life, group: RaftGroup<unknown>, entry: Entry): void {
    const { machine } = group;
    if (!(machine instanceof ShardMachine)) return;
    const time = this.#times.of(life, group);
    time.isDelayed ||= machine.cache.hasTransactions;
    time.applied(entry, this.#rateMax);
  }

  #checkStamp(
    life: Life,
    group: RaftGroup<unknown>,
    entry: DataEntry,
    time: GroupTime,
    proposal: Proposal,
  ): void {
    const least = time.leastHeadStart(group.raft.applied);
    const headStart = proposal.batch.stampMs - proposal.atMs * this.#rateMax;
    if (least === undefined || headStart <= least + ROUNDING_MS) return;
    const fasterByMs = headStart - least;
    const found = { group: group.id, index: entry.index, stampMs: proposal.batch.stampMs, fasterByMs };
    this.#context.report("machine time goes no faster than real time", found, [life]);
  }

  #checkRemoval(
    life: Life,
    group: RaftGroup<unknown>,
    entry: DataEntry,
    time: GroupTime,
    items: readonly { readonly key: string; readonly expiresAtMs: number }[],
  ): void {
    const nowMs = this.#context.nowMs();
    for (const { key, expiresAtMs } of items) {
      if (expiresAtMs === EXPIRED_FIELDS) continue;
      const found = { group: group.id, index: entry.index, key, expiresAtMs };
      const expiry = time.expiryOf(key, expiresAtMs);
      if (expiry === undefined) {
        if (expiresAtMs <= time.forgottenToMs) continue;
        this.#context.report("only an expiry that was set is removed", found, [life]);
        continue;
      }
      const { proposedAtMs, ttlMs } = expiry;
      const livedMs = nowMs - proposedAtMs;
      if (livedMs * this.#rateMax >= ttlMs - ROUNDING_MS) continue;
      this.#context.report("a key never expires early", { ...found, ttlMs, livedMs }, [life]);
    }
  }
}

interface Proposal {
  readonly term: number;
  readonly atMs: number;
  readonly batch: Batch;
  /** Another proposal for the same index. */
  readonly other: Proposal | null;
}

interface Expiry {
  readonly proposedAtMs: number;
  readonly ttlMs: number;
}

/** Machine time and expiries of one group, from its entries alone. */
class GroupTime {
  /** What was proposed and is not known to be applied. */
  readonly #proposals = new IndexTail<Proposal>();
  /**
   * By applied index: the least, over all entries up to it, of stamp minus real time when it was proposed. It can only fall:
   * machine time stands still while nobody leads. An entry may not be further ahead of real time than any before it.
   */
  readonly #headStarts = new IndexTail<number>();
  readonly #expiries = new Map<string, Map<number, Expiry>>();
  /** The same, in the order in which they were set. */
  #expiryOrder: { readonly key: string; readonly expiresAtMs: number }[] = [];
  #appliedIndex = 0;
  #machineTimeMs = 0;
  /** Expiries up to this machine time may have been forgotten: an unknown one need not be wrong. */
  forgottenToMs = 0;
  /** There were transactions: a write that waited for one counts its time from when it was done. */
  isDelayed = false;
  /** Of the shard that this one was split from, which has set the expiries of its first keys. */
  parent: GroupTime | null = null;
  wasOpened = false;
  /** Of another shard of the cluster. */
  timeOf: (shard: number) => GroupTime | undefined = () => undefined;
  /** Of the child that this one is copying. */
  #child: GroupTime | undefined;

  isKnown({ index, term }: DataEntry): boolean {
    return this.#proposalOf(index, term) !== null;
  }

  propose({ index, term, data }: DataEntry, atMs: number): Proposal {
    const other = this.#proposals.get(index) ?? null;
    const proposal: Proposal = { term, atMs, batch: decodeBatch(data), other };
    this.#proposals.set(index, proposal);
    return proposal;
  }

  /** undefined when nothing up to `index` is known. */
  leastHeadStart(index: number): number | undefined {
    return this.#headStarts.get(Math.min(index, this.#appliedIndex));
  }

  expiryOf(key: string, expiresAtMs: number): Expiry | undefined {
    const expiries = this.#expiries.get(key);
    const exact = expiries?.get(expiresAtMs) ?? this.parent?.expiryOf(key, expiresAtMs);
    if (exact !== undefined || expiries === undefined || !this.isDelayed) return exact;
    const earlier = [...expiries.keys()].filter((eachMs) => eachMs < expiresAtMs);
    return expiries.get(Math.max(...earlier));
  }

  /** Applied somewhere; only the first time counts. */
  applied({ index, term }: Entry, rateMax: number): void {
    if (index <= this.#appliedIndex) return;
    const before = this.#headStarts.get(this.#appliedIndex);
    this.#appliedIndex = index;
    const proposal = this.#proposalOf(index, term);
    if (proposal === null) {
      if (before !== undefined) this.#headStarts.set(index, before);
      return;
    }
    const { atMs, batch } = proposal;
    const headStart = batch.stampMs - atMs * rateMax;
    this.#headStarts.set(index, before === undefined ? headStart : Math.min(before, headStart));
    this.#machineTimeMs = Math.max(this.#machineTimeMs, batch.stampMs);
    for (const { command } of batch.commands) this.#apply(command, atMs);
    // Its commands are not needed any more.
    this.#proposals.set(index, { ...proposal, batch: NO_BATCH });
  }

  /** Whether a condition held is not asked: an expiry too many is never removed and does no harm. */
  #apply(command: LogOp, atMs: number): void {
    switch (command.type) {
      case "set":
      case "expire":
      case "get-expire":
        if (command.ttlMs > 0)
          this.#add(command.key, this.#machineTimeMs + command.ttlMs, atMs, command.ttlMs);
        return;
      case "rename":
        for (const [expiresAtMs, { proposedAtMs, ttlMs }] of this.#expiriesOf(command.from)) {
          if (expiresAtMs > this.#machineTimeMs) this.#add(command.to, expiresAtMs, proposedAtMs, ttlMs);
        }
        return;
      case "begin-copy":
        this.#child = this.timeOf(command.placement.shard + command.placement.shardCount / 2);
        return;
      case "copy-batch":
        this.#copy(command);
        return;
      case "transaction":
      case "prepare":
      case "commit":
        for (const step of command.steps) if (step.command !== null) this.#apply(step.command, atMs);
        return;
      default:
        return;
    }
  }

  /** A copied key must live as long as it would have in the child, so its deadline may only move by the distance of the two machine times. */
  #copy({ records, deadlines, nowMs }: CopyBatch): void {
    const keys = records.flatMap((record) =>
      "expiresAtMs" in record && record.expiresAtMs !== 0 ? record.key : [],
    );
    for (const [at, key] of keys.entries()) {
      const deadlineMs = deadlines[at] as number;
      const { proposedAtMs = 0, ttlMs = 0 } = this.#child?.expiryOf(key, deadlineMs) ?? {};
      this.#add(key, Math.max(0, deadlineMs + (this.#machineTimeMs - nowMs + 1)), proposedAtMs, ttlMs);
    }
  }

  #expiriesOf(key: string): readonly (readonly [number, Expiry])[] {
    return [
      ...(this.#expiries.get(key) ?? []),
      ...(this.parent === null ? [] : this.parent.#expiriesOf(key)),
    ];
  }

  #add(key: string, expiresAtMs: number, proposedAtMs: number, ttlMs: number): void {
    let expiries = this.#expiries.get(key);
    if (expiries === undefined) {
      expiries = new Map();
      this.#expiries.set(key, expiries);
    }
    const before = expiries.get(expiresAtMs);
    // Two settings may come to the same moment: the one that is over first is enough.
    if (before !== undefined && before.proposedAtMs + before.ttlMs <= proposedAtMs + ttlMs) return;
    expiries.set(expiresAtMs, { proposedAtMs, ttlMs });
    if (before !== undefined) return;
    this.#expiryOrder.push({ key, expiresAtMs });
    if (this.#expiryOrder.length >= EXPIRIES_KEPT_MIN * 2) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const kept = this.#expiryOrder.slice(-EXPIRIES_KEPT_MIN);
    this.#expiryOrder.length -= kept.length;
    for (const { key, expiresAtMs } of this.#expiryOrder) {
      this.forgottenToMs = Math.max(this.forgottenToMs, expiresAtMs);
      const expiries = this.#expiries.get(key);
      expiries?.delete(expiresAtMs);
      if (expiries?.size === 0) this.#expiries.delete(key);
    }
    this.#expiryOrder = kept;
  }

  #proposalOf(index: number, term: number): Proposal | null {
    let proposal = this.#proposals.get(index) ?? null;
    while (proposal !== null && proposal.term !== term) proposal = proposal.other;
    return proposal;
  }
}

const NO_BATCH: Batch = { stampMs: 0, commands: [], rules: UNVERSIONED_RULES };
