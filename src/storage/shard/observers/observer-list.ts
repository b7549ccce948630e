/** The observers of one shard. Each call is forwarded to all of them, in the order in which they were added. */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";
import type { Change, KeyNote } from "../change.ts";
import type { Reply } from "../reply.ts";
import type { Session } from "../sessions/session.ts";
import type { TransactionId } from "../transactions/transaction-id.ts";
import type { SetSpans, ShardObserver } from "./shard-observer.ts";

export class ObserverList implements Required<ShardObserver> {
  /** Only this class sets the array. It is replaced instead of changed, so that an observer can be removed during a call. */
  all: readonly ShardObserver[] = [];
  /** The number of observers without {@link ShardObserver.appliedEncodedSet}. */
  #decodingCount = 0;

  /** Whether every observer implements {@link ShardObserver.appliedEncodedSet}. */
  get acceptsEncodedSets(): boolean {
    return this.#decodingCount === 0;
  }

  get isIdle(): boolean {
    for (const observer of this.all) if (observer.isIdle !== true) return false;
    return true;
  }

  add(observer: ShardObserver): void {
    this.all = [...this.all, observer];
    if (observer.appliedEncodedSet === undefined) this.#decodingCount++;
  }

  /** Removes `observer` if it is in the list. */
  remove(observer: ShardObserver): void {
    const at = this.all.indexOf(observer);
    if (at < 0) return;
    this.all = this.all.toSpliced(at, 1);
    if (observer.appliedEncodedSet === undefined) this.#decodingCount--;
  }

  detach(keyspace: Keyspace, key: string, entry: Entry): boolean {
    for (const observer of this.all) if (observer.detach?.(keyspace, key, entry) === true) return true;
    return false;
  }

  savepoint(): () => void {
    const rollbacks: ((() => void) | undefined)[] = [];
    for (const observer of this.all) rollbacks.push(observer.savepoint?.());
    return () => {
      for (const rollBack of rollbacks) rollBack?.();
    };
  }

  beforeInsert(key: string): void {
    for (const observer of this.all) observer.beforeInsert?.(key);
  }

  beforeChange(keyspace: Keyspace, key: string, entry: Entry): void {
    for (const observer of this.all) observer.beforeChange?.(keyspace, key, entry);
  }

  beforeClear(database: number | null): void {
    for (const observer of this.all) observer.beforeClear?.(database);
  }

  beforeSessionChange(session: Session): void {
    for (const observer of this.all) observer.beforeSessionChange?.(session);
  }

  changed(change: Change): void {
    for (const observer of this.all) observer.changed?.(change);
  }

  appliedEncodedSet(
    set: SetSpans,
    view: DataView,
    version: number,
    expiresAtMs: number | null,
    isNew: boolean,
  ): void {
    for (const observer of this.all) observer.appliedEncodedSet?.(set, view, version, expiresAtMs, isNew);
  }

  expiryChanged(key: string): void {
    for (const observer of this.all) observer.expiryChanged?.(key);
  }

  fieldsExpired(key: string, fields: readonly string[]): void {
    for (const observer of this.all) observer.fieldsExpired?.(key, fields);
  }

  noted(key: string, note: KeyNote): void {
    for (const observer of this.all) observer.noted?.(key, note);
  }

  published(message: Message): void {
    for (const observer of this.all) observer.published?.(message);
  }

  revisionSkipped(blank: Change): void {
    for (const observer of this.all) observer.revisionSkipped?.(blank);
  }

  historyLost(): void {
    for (const observer of this.all) observer.historyLost?.();
  }

  applied(op: { readonly type: string } | null, reply: Reply): void {
    for (const observer of this.all) observer.applied?.(op, reply);
  }

  commandEnded(): void {
    for (const observer of this.all) observer.commandEnded?.();
  }

  prepared(id: TransactionId): void {
    for (const observer of this.all) observer.prepared?.(id);
  }

  beginCommit(session: number, sequence: number, participants: readonly ShardId[]): void {
    for (const observer of this.all) observer.beginCommit?.(session, sequence, participants);
  }

  beginPart(id: TransactionId): void {
    for (const observer of this.all) observer.beginPart?.(id);
  }

  partEnded(): void {
    for (const observer of this.all) observer.partEnded?.();
  }

  keyspaceWrapped(keyspace: Keyspace, wrapper: Keyspace): void {
    for (const observer of this.all) observer.keyspaceWrapped?.(keyspace, wrapper);
  }

  split(shard: number): void {
    for (const observer of this.all) observer.split?.(shard);
  }

  merged(childSequence: number): void {
    for (const observer of this.all) observer.merged?.(childSequence);
  }
}
