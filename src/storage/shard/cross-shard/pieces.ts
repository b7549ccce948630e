/** Divides the planned steps of a shard into the pieces of a staged part. */
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { packCollection } from "../../store/engine/packed-collection.ts";
import { collectionKindOf, plainBytesOf } from "../../store/value-table.ts";
import { type DetachedValue, detachValues, hasLongValue } from "../long-strings/op-values.ts";
import type { StageOp } from "../transactions/stage-op.ts";
import type { Step } from "../transactions/step.ts";
import type { Part } from "../transactions/transaction.ts";
import { plannedBytesOf } from "./workspace.ts";

/** The content of one `stage` operation. */
export type Piece = Pick<StageOp, "steps" | "members" | "target">;

/** Whether the part has to be staged. */
export function exceedsEntry({ steps, conditions }: Part, bytesMax: number): boolean {
  // Without conditions, nothing would name the keys to lock. Such a part only flushes.
  if (conditions.length === 0) return false;
  const keyBytes = conditions.reduce((sum, { key }) => sum + key.length, 0);
  return (
    keyBytes + bytesOfSteps(steps) > bytesMax ||
    steps.some(({ command }) => hasLongValue(command)) ||
    steps.some(
      ({ command }) => command?.type === "put-value" && plainBytesOf(command.value ?? "") > VALUE_BYTES_MAX,
    )
  );
}

/** The approximate size of `steps` in log entries. */
export function bytesOfSteps(steps: readonly Step[]): number {
  return steps.reduce((sum, { command }) => sum + (command === null ? 0 : plannedBytesOf(command)), 0);
}

/** Divides steps into pieces. Each piece has about `pieceBytes`, or one larger step or member. */
export function* piecesOf(whole: readonly Step[], pieceBytes: number): Generator<Piece> {
  const { steps: all, values } = detachValues(whole);
  yield* piecesOfValues(values, pieceBytes);
  let steps: Step[] = [];
  let bytes = 0;
  for (const step of all) {
    const stepBytes = bytesOfSteps([step]);
    if (steps.length > 0 && bytes + stepBytes > pieceBytes) {
      yield { steps, members: "" };
      steps = [];
      bytes = 0;
    }
    const { command } = step;
    if (
      stepBytes > pieceBytes &&
      command?.type === "put-value" &&
      command.value !== null &&
      typeof command.value !== "string"
    ) {
      yield { steps: [{ ...step, command: { ...command, value: null } }], members: "" };
      for (const members of collectionKindOf(command.value).split(command.value, pieceBytes, false))
        yield { steps: [], members: packCollection(members) };
    } else {
      steps.push(step);
      bytes += stepBytes;
    }
  }
  if (steps.length > 0) yield { steps, members: "" };
}

/** The pieces of long strings whose steps are sent separately. */
export function* piecesOfValues(values: readonly DetachedValue[], pieceBytes: number): Generator<Piece> {
  for (const { slot, key, value } of values)
    for (const members of value.slices(pieceBytes)) yield { steps: [], members, target: { slot, key } };
}
