/**
 * What happens to disks. A slow one delays whatever waits for it; a full one makes its node hand over and wait for space; while a system is short of descriptors a store waits, too; one
 * that breaks stops the replicas that cannot write, and its node is started again once it is well; a flipped bit is found by the
 * next process that reads the disk: it costs a group its data, or the node its disk, and so its id. When the power goes while the disk is behind, writes that were not
 * synced are lost, and one of them may have been written by half.
 */
import { drawDurationMs, drawLife, type Fault, isUp } from "./fault.ts";
import { bootLater, losePowerBehind } from "./process-faults.ts";

const SLOW_TYPICAL_MS = 3_000;
const SLOW_LONGEST_MS = 12_000;
/** The mean time of a sync on a disk that is slow, at most. */
const SLOW_SYNC_MS_MAX = 80;
const STALL_MS_MAX = 4_000;
const FULL_TYPICAL_MS = 2_000;
const FULL_LONGEST_MS = 8_000;
const SHORT_TYPICAL_MS = 1_000;
const SHORT_LONGEST_MS = 8_000;

const slow: Fault = {
  kind: "slow-disk",
  inject(tools) {
    const { random } = tools;
    const life = drawLife(tools);
    const disk = life?.host.disk ?? null;
    if (life === null || disk === null) return null;
    if (random.nextBelow(3) === 0) {
      const stallMs = random.nextFloat() * STALL_MS_MAX;
      disk.stallFor(stallMs);
      return `that of ${life.name} syncs nothing for ${stallMs.toFixed(0)} ms`;
    }
    const { syncMeanMs } = disk.conditions;
    const meanMs = random.nextFloat() * SLOW_SYNC_MS_MAX;
    const durationMs = drawDurationMs(random, SLOW_TYPICAL_MS, SLOW_LONGEST_MS);
    disk.setConditions({ syncMeanMs: meanMs });
    tools.later(durationMs, () => disk.setConditions({ syncMeanMs }));
    return `that of ${life.name} takes ${meanMs.toFixed(0)} ms a sync for ${durationMs.toFixed(0)} ms`;
  },
};

const full: Fault = {
  kind: "full-disk",
  inject(tools) {
    const life = drawLife(tools);
    const disk = life?.host.disk ?? null;
    if (life === null || disk === null || disk.full || disk.nearlyFull) return null;
    const durationMs = drawDurationMs(tools.random, FULL_TYPICAL_MS, FULL_LONGEST_MS);
    // Not drawn, so that seeds keep their histories where a disk is really full.
    const nearly = Math.floor(durationMs) % 3 === 0;
    if (nearly) disk.nearlyFull = true;
    else disk.full = true;
    tools.later(durationMs, () => {
      if (nearly) disk.nearlyFull = false;
      else disk.full = false;
    });
    return `that of ${life.name}${nearly ? ", nearly," : ""} for ${durationMs.toFixed(0)} ms`;
  },
};

const shortage: Fault = {
  kind: "shortage",
  inject(tools) {
    const life = drawLife(tools);
    const disk = life?.host.disk ?? null;
    if (life === null || disk === null || disk.short) return null;
    const durationMs = drawDurationMs(tools.random, SHORT_TYPICAL_MS, SHORT_LONGEST_MS);
    disk.short = true;
    tools.later(durationMs, () => {
      disk.short = false;
    });
    return `${life.name} cannot open its files for ${durationMs.toFixed(0)} ms`;
  },
};

const broken: Fault = {
  kind: "broken-disk",
  inject(tools) {
    const life = drawLife(tools);
    const disk = life?.host.disk ?? null;
    if (life === null || disk === null || disk.broken) return null;
    const durationMs = drawDurationMs(tools.random, FULL_TYPICAL_MS, FULL_LONGEST_MS);
    disk.broken = true;
    tools.later(durationMs, () => {
      disk.broken = false;
      if (life.host.life !== life || !isUp(life)) return;
      tools.fleet.kill(life, "killed");
      bootLater(tools, life.host);
    });
    return `that of ${life.name} for ${durationMs.toFixed(0)} ms`;
  },
};

const bitFlip: Fault = {
  kind: "bit-flip",
  final: true,
  inject(tools) {
    const life = drawLife(tools);
    if (life === null || life.host.disk?.flipBit() !== true) return null;
    tools.fleet.kill(life, "power-lost");
    return `on the disk of ${life.name}, ${bootLater(tools, life.host)}`;
  },
};

const lostLogEnd: Fault = {
  kind: "lost-log-end",
  final: true,
  inject(tools) {
    const life = drawLife(tools);
    const disk = life?.host.disk ?? null;
    if (life === null || disk === null) return null;
    tools.fleet.kill(life, "killed");
    const kept = tools.random.nextBelow(Math.max(1, disk.recordCount));
    disk.cut(kept);
    return `that of ${life.name} keeps ${kept} records, ${bootLater(tools, life.host)}`;
  },
};

const lostWrites: Fault = {
  kind: "lost-writes",
  inject: (tools) => losePowerBehind(tools, { loses: true, tears: false }),
};

const tornWrite: Fault = {
  kind: "torn-write",
  inject: (tools) => losePowerBehind(tools, { loses: true, tears: true }),
};

export function diskFaults(durable: boolean): readonly Fault[] {
  return durable ? [slow, full, broken, bitFlip, lostWrites, tornWrite, shortage, lostLogEnd] : [];
}
