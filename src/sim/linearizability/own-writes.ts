/**
 * Local reads are no part of a linearizable history, for they may be old. But not older than what their own node has told its callers:
 * whoever writes through a node and then reads there finds what was written, or something newer. Nor are they older than the staleness bound.
 */
import { type CompletedOperation, isRead, type Operation } from "./operation.ts";

/** A read is compared with this many of the last writes before the bound. One that misses earlier writes misses these too. */
const OLD_WRITES_MAX = 4;

/** A read that any replica could answer. */
export interface LocalRead {
  /** For people. */
  readonly client: string;
  readonly node: string;
  readonly key: string;
  readonly value: string | null;
  readonly invokedAtMs: number;
  readonly returnedAtMs: number;
  /** What this node had answered of the writes to this key when the read was asked. */
  readonly acknowledged: readonly CompletedOperation[];
}

export interface MissedWrite {
  readonly read: LocalRead;
  readonly write: CompletedOperation;
}

/** The first read that missed a write which its own node had acknowledged; null when there is none. `operations`: the whole history. */
export function findMissedWrite(
  reads: readonly LocalRead[],
  operations: readonly Operation[],
): MissedWrite | null {
  return findMissed(reads, operations, (read) => read.acknowledged);
}

/** The first read that missed a write which any node had acknowledged more than `boundMs` before; null when there is none. */
export function findStaleRead(
  reads: readonly LocalRead[],
  operations: readonly Operation[],
  boundMs: number,
): MissedWrite | null {
  const writes = new Map<string, CompletedOperation[]>();
  for (const operation of operations) {
    if (operation.returned === null || isRead(operation)) continue;
    const ofKey = writes.get(operation.key) ?? [];
    ofKey.push(operation as CompletedOperation);
    writes.set(operation.key, ofKey);
  }
  return findMissed(reads, operations, ({ key, invokedAtMs }) =>
    (writes.get(key) ?? [])
      .filter(({ returned }) => returned.atMs < invokedAtMs - boundMs)
      .slice(-OLD_WRITES_MAX),
  );
}

function findMissed(
  reads: readonly LocalRead[],
  operations: readonly Operation[],
  dueWrites: (read: LocalRead) => readonly CompletedOperation[],
): MissedWrite | null {
  const writers = new Map<string, Operation>();
  const removals = new Map<string, Operation[]>();
  for (const operation of operations) {
    const { input, key } = operation;
    if (input.type === "put" || input.type === "cas") writers.set(input.value, operation);
    if (!mayRemove(operation)) continue;
    const ofKey = removals.get(key);
    if (ofKey === undefined) removals.set(key, [operation]);
    else ofKey.push(operation);
  }
  for (const read of reads) {
    const write = dueWrites(read).find((acknowledged) =>
      isMissed(acknowledged, read, writers, removals.get(read.key) ?? []),
    );
    if (write !== undefined) return { read, write };
  }
  return null;
}

export function missedWriteText({ read, write }: MissedWrite): string {
  const { client, node, key, value, invokedAtMs, returnedAtMs } = read;
  const asked = `${client} read ${value} from ${key} at ${node}, ${invokedAtMs.toFixed(1)} .. ${returnedAtMs.toFixed(1)} ms`;
  return `${asked}; acknowledged before at ${write.returned.atMs.toFixed(1)} ms: ${JSON.stringify(write.input)}`;
}

function isMissed(
  write: CompletedOperation,
  read: LocalRead,
  writers: ReadonlyMap<string, Operation>,
  removals: readonly Operation[],
): boolean {
  const { input } = write;
  const { value } = read;
  const isRemoved = (): boolean =>
    removals.some((removal) => removal.invokedAtMs <= read.returnedAtMs && !precedes(removal, write));
  if (input.type === "increment")
    return (value === null || Number(value) < Number(write.returned.result)) && !isRemoved();
  if (value === null) return versionOf(write) !== null && !mayRemove(write) && !isRemoved();
  const writer = writers.get(value);
  const changed = versionOf(write) !== null || input.type === "delete";
  return changed && writer !== undefined && precedes(writer, write);
}

/** Whether `one` certainly was applied before `other`. */
function precedes(one: Operation, other: CompletedOperation): boolean {
  if (one.returned === null) return false;
  if (one.returned.atMs < other.invokedAtMs) return true;
  const [version, later] = [versionOf(one), versionOf(other)];
  return version !== null && later !== null && version < later;
}

/** After it, or because of it, a key may be gone. A time-to-live is left to others by `cas`, which therefore counts as well. */
function mayRemove({ input }: Operation): boolean {
  if (input.type === "put") return input.ttlMs !== null;
  return input.type === "delete" || input.type === "expire" || input.type === "evict" || input.type === "cas";
}

/** What a write that did store something has answered. */
function versionOf({ input, returned }: Operation): number | null {
  const isStore = input.type === "put" || input.type === "cas";
  return isStore && typeof returned?.result === "number" ? returned.result : null;
}
