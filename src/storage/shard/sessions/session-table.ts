/**
 * All sessions of a shard. Beyond the limit the one that was silent longest is forgotten. This is measured by
 * log index and not by a clock, so all replicas forget the same one.
 */
import { assert } from "../../../foundation/base/assert.ts";
import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import { Session } from "./session.ts";

export class SessionTable {
  readonly #sessionsMax: number;
  readonly #sessions = new Map<number, Session>();
  /** Highest id given out; 0 before the first. Ids are never given twice. */
  #lastId = 0;
  /** The session that was found last, because the commands of one entry often share it. */
  #recent: Session | undefined = undefined;

  constructor(sessionsMax: number) {
    this.#sessionsMax = sessionsMax;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get lastId(): number {
    return this.#lastId;
  }

  find(id: number): Session | undefined {
    const recent = this.#recent;
    if (recent !== undefined && recent.id === id) return recent;
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#recent = session;
    return session;
  }

  /** Opens a session in the entry at `index`. Its id is that index, or the next free number when one entry opens several. */
  open(node: NodeId, boot: BootNonce, index: number, limitScale = 1): Session {
    if (this.#sessions.size >= this.#sessionsMax * limitScale) this.#forgetLeastRecentlyUsed();
    this.#lastId = Math.max(index, this.#lastId + 1);
    const session = new Session(this.#lastId, node, boot, index);
    this.#sessions.set(session.id, session);
    return session;
  }

  /** Forgets a session; whether it was known. */
  close(id: number): boolean {
    if (this.#recent?.id === id) this.#recent = undefined;
    return this.#sessions.delete(id);
  }

  /** Restores a session of a snapshot. They arrive by ascending id. */
  restore(session: Session): void {
    assert(!this.#sessions.has(session.id), "a session is restored once", { id: session.id });
    this.#sessions.set(session.id, session);
  }

  /** Makes later ids higher than `id`. */
  raiseLastId(id: number): void {
    this.#lastId = Math.max(this.#lastId, id);
  }

  /** Sets the highest id ever given out, from a snapshot. */
  restoreLastId(lastId: number): void {
    this.#lastId = lastId;
  }

  /** By ascending id. */
  values(): IterableIterator<Session> {
    return this.#sessions.values();
  }

  /** The newest process of each node. Whatever came before it has ended. */
  newestByNode(): ReadonlyMap<NodeId, BootNonce> {
    return new Map([...this.#sessions.values()].map(({ node, boot }) => [node, boot]));
  }

  #forgetLeastRecentlyUsed(): void {
    let oldest: Session | undefined;
    for (const session of this.#sessions.values()) {
      if (oldest === undefined || session.lastUsedIndex < oldest.lastUsedIndex) oldest = session;
    }
    if (oldest === undefined) return;
    this.#sessions.delete(oldest.id);
    if (this.#recent === oldest) this.#recent = undefined;
  }
}
