/**
 * Separates strings of more than 16 MiB from the operations that write them. Such a value is staged in pieces, and its operation enters the log
 * with an empty string instead. A slot is the position of a value among all string values of a list of steps.
 */
import type { PagedString } from "../../store/collections/paged-string.ts";
import { portable, type StringValue } from "../../store/value-table.ts";
import type { LogOp } from "../log-op.ts";
import type { Step } from "../transactions/step.ts";

export interface DetachedValue {
  readonly slot: number;
  readonly key: string;
  readonly value: PagedString;
}

type ValueMapper = (value: StringValue, key: string) => StringValue;

/** Whether `op` writes a string that has to be staged. */
export function hasLongValue(op: LogOp | null): boolean {
  switch (op?.type) {
    case "set":
    case "append":
    case "set-range":
      return typeof op.value !== "string";
    case "set-if":
      return hasLongValue(op.set);
    case "set-many":
    case "set-many-expiring":
      return op.pairs.some(([, value]) => typeof value !== "string");
    default:
      return false;
  }
}

/** Returns `whole` with an empty string for each long value, and those values. */
export function detachValues(whole: readonly Step[]): {
  readonly steps: Step[];
  readonly values: DetachedValue[];
} {
  const values: DetachedValue[] = [];
  let slots = 0;
  const steps = whole.map((step) =>
    mapValues(step, (value, key) => {
      const slot = slots++;
      if (typeof value === "string") return value;
      values.push({ slot, key, value });
      return "";
    }),
  );
  return { steps, values };
}

/**
 * The inverse of {@link detachValues}. A value is attached only to the key for which it was staged, because the user's rights
 * were checked for that key.
 */
export function attachValues(
  steps: readonly Step[],
  bySlot: ReadonlyMap<number, DetachedValue>,
): readonly Step[] {
  if (bySlot.size === 0) return steps;
  let slots = 0;
  return steps.map((step) =>
    mapValues(step, (value, key) => {
      const staged = bySlot.get(slots++);
      return staged?.key === key ? (portable(staged.value) as StringValue) : value;
    }),
  );
}

function mapValues(step: Step, map: ValueMapper): Step {
  const op = step.command;
  switch (op?.type) {
    case "set":
    case "append":
    case "set-range":
      return { ...step, command: { ...op, value: map(op.value, op.key) } };
    case "set-if":
      return { ...step, command: { ...op, set: { ...op.set, value: map(op.set.value, op.set.key) } } };
    case "set-many":
    case "set-many-expiring":
      return { ...step, command: { ...op, pairs: op.pairs.map(([key, value]) => [key, map(value, key)]) } };
    default:
      return step;
  }
}
