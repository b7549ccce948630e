/**
 * What a node tells others of its last hour. Figures travel under their names, so that nodes whose programs know different ones understand
 * each other.
 */
import type { SlowCommand } from "../../requests/traffic/slow-log.ts";
import { FIGURES, STEPS_MAX, type Step } from "./history-steps.ts";

export interface ToldHistory {
  /** What the numbers of a step are, after the moment of its end. */
  readonly names: readonly string[];
  readonly steps: readonly (readonly number[])[];
  readonly commands: readonly (readonly [name: string, calls: number, totalMs: number])[];
  readonly slow: readonly SlowCommand[];
  readonly alarms: readonly string[];
}

/** null for what no node tells: it keeps no figures. */
export function toldHistory(told: unknown): ToldHistory | null {
  if (typeof told !== "object" || told === null) return null;
  const { names, steps, commands, slow, alarms } = told as Partial<Record<keyof ToldHistory, unknown>>;
  const isWhole = [names, steps, commands, slow, alarms].every(Array.isArray);
  return isWhole ? (told as ToldHistory) : null;
}

/** With the figures in the order of this program; what it does not know is left out. */
export function stepsIn({ names, steps }: ToldHistory): readonly (readonly [number, Step])[] {
  const places = FIGURES.map((name) => names.indexOf(name));
  return steps
    .slice(-STEPS_MAX)
    .map(([slot = 0, ...values]) => [Number(slot), places.map((at) => Number(values[at] ?? 0))]);
}
