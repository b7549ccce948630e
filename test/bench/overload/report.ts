/** The verdict, table and plot of `bench overload`. */
import type { Plot } from "../plots/plot.ts";
import { table } from "../table.ts";
import type { PhaseResult } from "./generator.ts";
import type { Interface } from "./workloads.ts";

const KEPT_SHARE_MIN = 0.6;
const FAILED_SHARE_MAX = 0.01;
const RECOVERY_SECONDS_MAX = 10;
const NAMES: Record<Interface, string> = { redis: "Redis", http: "HTTP", client: "CremaClient" };

export interface Row {
  readonly workload: string;
  readonly via: Interface;
  readonly shards: number;
  readonly results: readonly PhaseResult[];
  /** The share of the bystander's requests that failed at the highest load, and its longest wait. */
  readonly failedShare: number;
  readonly longestMs: number;
  readonly recoverySeconds: number;
  readonly peakMib: number;
  readonly killed: number;
  readonly declaredDead: number;
  /** The sum of the terms that the shards have added. */
  readonly newTerms: number;
}

/** Returns the rate of each phase as a share of the best one. */
function sharesOf({ results }: Row): number[] {
  const best = Math.max(...results.map(({ rate }) => rate));
  return results.map(({ rate }) => (best === 0 ? 0 : rate / best));
}

/** Returns the floors that `row` has missed. */
export function faultsOf(row: Row): string[] {
  const kept = sharesOf(row).at(-1);
  return [
    kept < KEPT_SHARE_MIN && `only ${kept.toFixed(2)} of the best rate succeeded`,
    row.killed > 0 && `${row.killed} nodes were killed for memory, or crashed`,
    row.declaredDead > 0 && `members were declared dead ${row.declaredDead} times`,
    row.failedShare > FAILED_SHARE_MAX &&
      `${(100 * row.failedShare).toFixed(1)} % of another client's requests failed`,
    row.recoverySeconds > RECOVERY_SECONDS_MAX && `latency was not normal after ${RECOVERY_SECONDS_MAX} s`,
  ].filter((fault) => fault !== false);
}

export function tableOf(rows: readonly Row[]): string {
  const loads = rows[0].results.map(({ factor }) => `${factor} x`);
  return table(
    [
      "workload",
      "shards",
      ...loads,
      "kept",
      "failed %",
      "longest s",
      "normal after s",
      "peak MiB",
      "new terms",
    ],
    rows.map((row) => [
      `${row.workload}, ${NAMES[row.via]}`,
      `${row.shards}`,
      ...row.results.map(({ rate }) => rate.toLocaleString("en", { maximumSignificantDigits: 3 })),
      sharesOf(row).at(-1).toFixed(2),
      (100 * row.failedShare).toFixed(1),
      (row.longestMs / 1_000).toFixed(1),
      row.recoverySeconds.toFixed(1),
      `${row.peakMib}`,
      `${row.newTerms}`,
    ]),
  );
}

/** Plots the mean of each interface, and the lowest share of any row. Each number of shards has a panel. */
export function plotOf(rows: readonly Row[]): Plot {
  const factors = rows[0].results.map(({ factor }) => factor);
  const line = (name: string, of: readonly Row[], combine: (shares: number[]) => number) => ({
    name,
    points: factors.map((size, at) => ({ size, value: combine(of.map((row) => sharesOf(row)[at])) })),
  });
  const mean = (shares: number[]): number => shares.reduce((sum, share) => sum + share) / shares.length;
  return {
    title: "Successful requests a second, relative to each workload's best",
    label: "offered load, as a multiple of the sustainable load",
    sizeText: (factor) => `${factor} x`,
    panels: [...new Set(rows.map(({ shards }) => shards))].map((shards) => {
      const own = rows.filter((row) => row.shards === shards);
      const interfaces = [...new Set(own.map(({ via }) => via))];
      return {
        label: shards === 1 ? "1 shard" : `${shards} shards`,
        scale: "linear",
        lines: [
          ...interfaces.map((name) =>
            line(
              NAMES[name],
              own.filter(({ via }) => via === name),
              mean,
            ),
          ),
          line("lowest row", own, (shares) => Math.min(...shares)),
        ],
      };
    }),
  };
}
