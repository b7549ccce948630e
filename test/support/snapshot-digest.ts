/** Computes the digest that replicas compare, in one go. */
import type { CacheMachine } from "../../src/storage/shard/cache-machine.ts";
import { SnapshotDigest } from "../../src/storage/shard-codec/snapshot-digest.ts";

/** `betweenSteps` may change the machine. */
export function snapshotDigestOf(
  machine: CacheMachine,
  stepBytes?: number,
  betweenSteps = (): void => {},
): string {
  for (const work = new SnapshotDigest().read(machine.beginDigestSnapshot(), stepBytes); ; betweenSteps()) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
