/**
 * The checker `one-history` requires that nodes that can reach each other form one cluster, and every discarded write was
 * reported.
 *
 * It writes through whichever node is ready, as a load balancer does, and keeps every acknowledged write in a ledger. A missing
 * write is reported if its shard was recovered afterwards, or if a node has named that shard among its discarded writes.
 */

import { type ClusterMap, findMember } from "../../fleet/cluster/cluster-map.ts";
import { descendsFrom, isLater, isSuperseded, timelineOf } from "../../fleet/cluster/recovery/timeline.ts";
import {
  type DiscardedWrites,
  discardReports,
  renumbered,
  shardsIn,
} from "../../fleet/cluster/settings/discard-reports.ts";
import type { NodeEvent } from "../../fleet/member/node-events.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { holdersOf } from "../../foundation/sharding/shard-tree.ts";
import type { Timeline } from "../../network/transport/format/handshake-codec.ts";
import type { Fleet } from "../fleet.ts";
import type { Judge } from "../judge.ts";
import { becomesWhole } from "../liveness.ts";
import type { FleetLife } from "../machine.ts";

const WRITE_EVERY_MS = 100;
const REQUEST = Object.freeze({ timeoutMs: 2_000 });
const READS_LIMIT_MS = 30_000;
const REPORT_LIMIT_MS = 30_000;

/** Thrown to end a run after a checker has failed. The judge holds the failure. */
export class RunOver extends Error {
  override readonly name = "RunOver";
}

interface Write {
  readonly key: string;
  readonly through: string;
  readonly sentAtMs: number;
  /** The timeline that the node was on when the write was sent. */
  readonly timeline: Timeline | undefined;
}

export class OneHistory {
  readonly #fleet: Fleet;
  readonly #judge: Judge;
  readonly #random: Random;
  readonly #ledger: Write[] = [];
  #writes = 0;
  readonly #recovered: { readonly shard: ShardId; readonly atMs: number; readonly map: ClusterMap }[] = [];
  readonly #discards: { readonly report: DiscardedWrites; readonly atMs: number }[] = [];
  /** The nodes that have restarted from their disks, each with the recovered members that it has been able to reach ever since. */
  readonly #returned = new Map<FleetLife, readonly FleetLife[]>();
  #timer: Timer | null = null;

  constructor(fleet: Fleet, judge: Judge, random: Random) {
    this.#fleet = fleet;
    this.#judge = judge;
    this.#random = random;
    const { onEvent, onLife } = fleet;
    fleet.onEvent = (life, event) => {
      onEvent(life, event);
      this.#heard(life, event);
    };
    fleet.onLife = (life) => {
      onLife(life);
      const recovered = fleet.members.filter(({ node }) => node.control.map?.recoveries !== undefined);
      if (life.isBack) this.#returned.set(life, recovered);
    };
  }

  /** Writes until the next {@link audit}. */
  startWriting(): void {
    this.#timer = this.#fleet.clock.setTimer(WRITE_EVERY_MS, () => {
      this.startWriting();
      this.#checkReturned();
      const ready = this.#fleet.members.filter(({ node }) => node.notReadyReason() === null);
      const life = ready[this.#random.nextBelow(Math.max(1, ready.length))];
      if (life !== undefined) this.write(life);
    });
  }

  /** Writes a new key through `life`. A hash tag in `tag` chooses its shard. */
  write(life: FleetLife, tag = ""): void {
    const key = `ledger/${this.#writes++}${tag}`;
    const timeline = timelineOf(life.node.control.map ?? {});
    const write = { key, through: life.name, sentAtMs: this.#fleet.nowMs, timeline };
    life.node.cache.put(key, "written", REQUEST).then(
      () => this.#ledger.push(write),
      (error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
      },
    );
  }

  /** Ends the run unless `holds`. */
  demand(holds: boolean, promise: string, details: () => string = () => ""): void {
    if (!holds) this.#judge.fail("one-history", promise, details(), this.#judge.everybody());
    if (this.#judge.failure !== null) throw new RunOver(this.#judge.failure.message);
  }

  /** Lets time pass until `condition` holds, for at most `limitMs`. Returns whether it does. */
  async until(condition: () => boolean, limitMs: number): Promise<boolean> {
    const endMs = this.#fleet.nowMs + limitMs;
    while (!condition() && this.#fleet.nowMs < endMs && this.#judge.failure === null)
      await this.#fleet.clock.runFor(Math.min(WRITE_EVERY_MS / 5, endMs - this.#fleet.nowMs));
    this.demand(true, "");
    return condition();
  }

  async pass(durationMs: number): Promise<void> {
    await this.until(() => false, durationMs);
  }

  /** Requires one healthy cluster, and checks the ledger against it. All machines must be able to reach each other. */
  async audit(after: string): Promise<void> {
    const fleet = this.#fleet;
    const missing = await becomesWhole(fleet);
    this.#timer?.cancel();
    this.demand(
      missing === null,
      `nodes that reach each other form one healthy cluster after ${after}`,
      () => `${missing}`,
    );
    const histories = new Set(
      fleet.lives.map(({ node }) => `${node.clusterId} ${timelineOf(node.control.map ?? {})?.id}`),
    );
    this.demand(histories.size === 1, `there is one timeline after ${after}`, () =>
      [...histories].join(", "),
    );
    const [reader] = fleet.lives;
    if (reader === undefined) return;
    await this.#checkLedger(after, reader, this.#ledger.splice(0), (key) =>
      reader.node.cache.consistentGet(key),
    );
    await this.#auditStatus(reader);
  }

  /**
   * Checks the ledger before the fleet is complete. While machines are missing, a read through `reader` may fail, but must not
   * miss a write.
   */
  async auditDegraded(after: string, reader: FleetLife): Promise<void> {
    const read = (key: string): Promise<unknown> =>
      reader.node.cache.consistentGet(key, REQUEST).catch((error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
      });
    await this.#checkLedger(after, reader, [...this.#ledger], read);
  }

  async #checkLedger(
    after: string,
    reader: FleetLife,
    ledger: readonly Write[],
    read: (key: string) => Promise<unknown>,
  ): Promise<void> {
    const reads = Promise.all(ledger.map(({ key }) => read(key)));
    this.demand(await this.#fleet.settle(reads, READS_LIMIT_MS), "the ledger can be read");
    const values = await reads;
    const lost = ledger.find(
      (write, at) =>
        values[at] === null &&
        !this.#isReported(write, reader.node.router.shardOf(write.key), reader.node.router.shardMap.count),
    );
    this.demand(lost === undefined, `every write that was lost in ${after} was reported`, () =>
      JSON.stringify(lost),
    );
  }

  /**
   * Checks that the status shows the discarded writes. Reports from before the last recovery are exempt, because they may have
   * been lost with the old map.
   */
  async #auditStatus({ node }: FleetLife): Promise<void> {
    const sinceMs = this.#recovered.at(-1)?.atMs ?? 0;
    const shardCount = node.control.map?.shardCount;
    const due = this.#discards
      .filter(({ atMs }) => atMs > sinceMs)
      .flatMap(({ report }) => shardsIn(renumbered(report, shardCount)));
    const shown = (): readonly number[] =>
      discardReports(node.control.map?.shared, node.clock.wallMs(), shardCount).flatMap(shardsIn);
    const isShown = await this.until(() => due.every((shard) => shown().includes(shard)), REPORT_LIMIT_MS);
    this.demand(
      isShown,
      "the status shows what was discarded",
      () => `it names the shards [${shown()}] of [${due}]`,
    );
  }

  #isReported({ sentAtMs, timeline }: Write, shard: ShardId, shardCount: number): boolean {
    return (
      this.#recovered.some(
        (each) =>
          holdersOf(each.shard, each.map.shardCount, shardCount).includes(shard) &&
          each.atMs >= sentAtMs &&
          descendsFrom(each.map, timeline),
      ) ||
      this.#discards.some(
        ({ report, atMs }) => atMs >= sentAtMs && shardsIn(renumbered(report, shardCount)).includes(shard),
      )
    );
  }

  #heard({ node }: FleetLife, event: NodeEvent): void {
    const atMs = this.#fleet.nowMs;
    const { map } = node.control;
    if (event.type === "shard-recovered" && map !== null)
      this.#recovered.push({ shard: event.shard, atMs, map });
    if (event.type === "writes-discarded") this.#discards.push({ report: event, atMs });
  }

  /**
   * Checks that a node that has reached a successor since its start must not open its superseded state, unless that state was
   * being served anyway.
   */
  #checkReturned(): void {
    const { network } = this.#fleet;
    for (const [life, members] of this.#returned) {
      const isReached = (member: FleetLife): boolean =>
        member.host.life === member &&
        network.reaches(formatAddress(life.address), formatAddress(member.address));
      const reached = members.filter(isReached);
      const { map } = life.node.control;
      this.#returned.set(life, reached);
      const isServed = this.#fleet.members.some(
        ({ node }) =>
          node !== life.node &&
          node.control.system.isLeader &&
          findMember(node.control.map as ClusterMap, life.node.nodeId),
      );
      if (map === null && life.host.life === life && !isServed) continue;
      this.#returned.delete(life);
      if (isServed) continue;
      const successor = reached.find(({ node: { control } }) => {
        const theirs = control.map;
        return (
          map !== null &&
          theirs !== null &&
          isLater(theirs, map) &&
          isSuperseded(life.node.nodeId, map, theirs)
        );
      });
      if (successor !== undefined)
        this.#judge.fail(
          "one-history",
          "a returning node that can reach its successor does not open its state",
          `${life.name} reaches ${successor.name}`,
          [life.name, successor.name],
        );
    }
  }
}
