/**
 * One shard on a flat node. The received bytes of a turn's writes form a batch, and the leader joins batches into a log entry. Every replica
 * executes those bytes, and the node that received them writes the replies meanwhile. A read that has to wait stays on its node, and is
 * answered between the writes that surrounded it.
 *
 * An entry is its time (f64) and its batches. A batch is its length, node, sequence and low-water mark (u32 each), and its writes. A write is
 * a tag of its key and its length (u16 each), and the request.
 */
import { scanRequest } from "../../../src/execution/resp/request-scan.ts";
import { ArgumentBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { bootNonce, nodeId } from "../../../src/foundation/base/ids.ts";
import { readLatin1 } from "../../../src/foundation/base/latin1.ts";
import type { RequestCounts } from "../../../src/requests/traffic/request-meter.ts";
import { ChangeHistory } from "../../../src/storage/shard/change-history.ts";
import { resolveCacheOptions } from "../../../src/storage/shard/options.ts";
import { Session } from "../../../src/storage/shard/sessions/session.ts";
import { NEVER_MS } from "../../../src/storage/store/keyspace.ts";
import { ByteBuffer } from "./byte-buffer.ts";
import { BATCH_FRAME, type Client, type Link } from "./connections.ts";
import { NODES, type Parts } from "./parts.ts";
import { FixedLeader, RaftReplication, type Replica, type Replication } from "./replication.ts";
import { EngineStore, PlainStore, quickHash, type Store } from "./stores.ts";

const ENTRY_HEADER_BYTES = 8;
const BATCH_HEADER_BYTES = 16;
const WRITE_HEADER_BYTES = 4;
const TAG_MASK = 0xffff;
const IS_WRITE = -1;
const ANY_ID = "0".repeat(16);

const write = new ArgumentBytes();
const read = new ArgumentBytes();
/** The replies to the writes of the batch that is being applied, which its session stores. */
const replies = new ByteBuffer();

/** The requests that this node has received in one turn. The arrays are parallel, and batches are reused. */
class Batch {
  readonly writes = new ByteBuffer();
  readonly reads = new ByteBuffer();
  readonly clients: Client[] = [];
  readonly tickets: number[] = [];
  /** The offset of each request in `reads`, or IS_WRITE. */
  readonly offsets: number[] = [];
  count = 0;
  answered = 0;
  writeCount = 0;
  /** A batch that need not be sent is due when this many entries are applied. Infinity: it is due at its own place in the log. */
  dueAfter = 0;
  sealedMs = 0;

  reset(): this {
    this.writes.length = BATCH_HEADER_BYTES;
    this.reads.length = 0;
    this.count = 0;
    this.answered = 0;
    this.writeCount = 0;
    this.dueAfter = 0;
    return this;
  }
}

export class FlatShard implements Replica {
  readonly id: number;
  readonly self: number;
  readonly leader: number;
  readonly links: readonly Link[];
  readonly replication: Replication;
  /** Whether the node has queued this shard for the end of the turn. */
  isDirty = false;
  readonly #store: Store;
  readonly #sessions: readonly Session[] | null;
  readonly #history: ChangeHistory | null;
  readonly #counts: RequestCounts | null;
  #open = new Batch().reset();
  readonly #sealed: Batch[] = [];
  readonly #spare: Batch[] = [];
  #nextSequence = 1;
  #lowWater = 1;
  /** The entry that the leader is filling. */
  readonly #entry = new ByteBuffer();
  /** The number of the last entry that writes a key, by the tag of that key. */
  readonly #lastWrite = new Int32Array(TAG_MASK + 1);
  #appended = 0;
  #applied = 0;
  /** The lease is checked once for each piece of input, whose requests have all arrived by then. */
  #checkedInput = -1;
  #hasLease = false;

  constructor(id: number, self: number, links: readonly Link[], parts: Parts, counts: RequestCounts | null) {
    this.id = id;
    this.self = self;
    this.leader = id % NODES;
    this.links = links;
    this.replication = parts.raft ? new RaftReplication(this) : new FixedLeader(this);
    this.#store = parts.engine ? new EngineStore(parts.limits) : new PlainStore();
    const session = (_: unknown, node: number) => new Session(node + 1, nodeId(ANY_ID), bootNonce(ANY_ID), 0);
    this.#sessions = parts.sessions ? Array.from({ length: NODES }, session) : null;
    const { changeHistoryMax, changeHistoryBytesMax } = resolveCacheOptions({});
    this.#history = parts.history ? new ChangeHistory(changeHistoryMax, changeHistoryBytesMax, 0) : null;
    this.#counts = counts;
    this.#entry.length = ENTRY_HEADER_BYTES;
  }

  write(client: Client, args: ArgumentBytes): void {
    const batch = this.#add(client, IS_WRITE, Number.POSITIVE_INFINITY);
    batch.writeCount++;
    batch.writes.appendU32((quickHash(args) << 16) | (args.end - args.offset));
    batch.writes.append(args.view, args.offset, args.end - args.offset);
  }

  /** Takes a read from the piece of input with the number `input`. Returns whether it was answered at once. */
  read(client: Client, args: ArgumentBytes, input: number, nowMs: number): boolean {
    if (input !== this.#checkedInput) this.#hasLease = this.replication.useLease();
    this.#checkedInput = input;
    let dueAfter = this.#hasLease ? 0 : Number.POSITIVE_INFINITY;
    if (this.#hasLease && this.#appended > this.#applied)
      dueAfter = this.#lastWrite[quickHash(args) & TAG_MASK];
    if (dueAfter <= this.#applied && client.waiting[this.id] === 0) {
      this.#answer(client, client.nextTicket++, args, nowMs);
      return true;
    }
    const { reads } = this.#add(client, this.#open.reads.length, dueAfter);
    reads.append(args.view, args.offset, args.end - args.offset);
    return false;
  }

  /** Adds a batch to the next entry. This replica must lead. */
  propose(batch: Uint8Array): void {
    this.#entry.appendAll(batch);
  }

  endTurn(nowMs: number): void {
    if (this.#open.count > 0) this.#seal();
    const entry = this.#entry;
    if (entry.length > ENTRY_HEADER_BYTES) {
      entry.view.setFloat64(0, nowMs);
      this.replication.propose(entry.contents);
      entry.length = ENTRY_HEADER_BYTES;
    }
    this.replication.advance();
    this.#answerUnsent(nowMs);
  }

  onAppended(entry: Uint8Array): void {
    const view = new DataView(entry.buffer, entry.byteOffset);
    this.#appended++;
    for (let at = ENTRY_HEADER_BYTES; at < entry.length; ) {
      const end = at + view.getUint32(at);
      for (at += BATCH_HEADER_BYTES; at < end; at += WRITE_HEADER_BYTES + view.getUint16(at + 2))
        this.#lastWrite[view.getUint16(at)] = this.#appended;
    }
  }

  apply(entry: Uint8Array): void {
    write.attach(entry);
    const { view } = write;
    const stampMs = view.getFloat64(0);
    for (let at = ENTRY_HEADER_BYTES; at < entry.length; at += view.getUint32(at)) {
      const node = view.getUint32(at + 4);
      const sequence = view.getUint32(at + 8);
      const session = this.#sessions?.[node];
      session?.acknowledge(view.getUint32(at + 12));
      if (session?.replyTo(sequence) !== undefined) throw new Error(`batch ${sequence} was sent twice`);
      this.#applyBatch(at + BATCH_HEADER_BYTES, at + view.getUint32(at), node === this.self, stampMs);
      session?.remember(sequence, readLatin1(replies.buffer, 0, replies.length));
    }
    this.#store.maintain();
    this.#applied++;
  }

  #add(client: Client, offset: number, dueAfter: number): Batch {
    const batch = this.#open;
    batch.clients[batch.count] = client;
    batch.tickets[batch.count] = client.nextTicket++;
    batch.offsets[batch.count++] = offset;
    if (dueAfter > batch.dueAfter) batch.dueAfter = dueAfter;
    client.waiting[this.id]++;
    return batch;
  }

  #seal(): void {
    const batch = this.#open;
    this.#open = (this.#spare.pop() ?? new Batch()).reset();
    this.#sealed.push(batch);
    if (this.#counts !== null) batch.sealedMs = performance.now();
    if (batch.dueAfter !== Number.POSITIVE_INFINITY) return;
    const { view, length, contents } = batch.writes;
    view.setUint32(0, length);
    view.setUint32(4, this.self);
    view.setUint32(8, this.#nextSequence++);
    view.setUint32(12, this.#lowWater);
    if (this.self === this.leader) this.propose(contents);
    else {
      this.links[this.leader].beginFrame(this.id, BATCH_FRAME).raw(contents);
      this.links[this.leader].endFrame();
    }
  }

  #applyBatch(start: number, end: number, isOwn: boolean, stampMs: number): void {
    if (isOwn) this.#answerUnsent(stampMs);
    const batch = isOwn ? this.#sealed[0] : null;
    replies.length = 0;
    for (let at = start; at < end; at = write.end) {
      if (batch !== null) this.#answerReads(batch, stampMs);
      scanRequest(write, at + WRITE_HEADER_BYTES);
      const { view, starts, lengths, count } = write;
      const isStored = this.#store.set(write, count > 3 ? stampMs + 1_000 * write.positiveAt(4) : NEVER_MS);
      if (isStored) this.#history?.recordPut(view, starts[1], lengths[1], starts[2], lengths[2]);
      const reply = isStored ? "+OK\r\n" : "-OOM the store is full\r\n";
      if (this.#sessions !== null) replies.appendText(reply);
      if (batch === null) continue;
      const client = batch.clients[batch.answered];
      const ticket = batch.tickets[batch.answered++];
      client.waiting[this.id]--;
      client.beginReply(ticket).appendText(reply);
      client.endReply(ticket);
    }
    if (batch === null) return;
    this.#lowWater++;
    this.#finishOldest(stampMs);
  }

  /** Answers the leading batches that consist of leased reads, once the writes of their keys are applied. */
  #answerUnsent(nowMs: number): void {
    while (this.#sealed.length > 0 && this.#sealed[0].dueAfter <= this.#applied) this.#finishOldest(nowMs);
  }

  #finishOldest(nowMs: number): void {
    const batch = this.#sealed.shift();
    this.#answerReads(batch, nowMs);
    this.#spare.push(batch);
    if (this.#counts === null) return;
    const tookMs = performance.now() - batch.sealedMs;
    this.#counts.record(true, tookMs, batch.writeCount);
    this.#counts.record(false, tookMs, batch.count - batch.writeCount);
  }

  /** Answers the reads before the next write of `batch`. */
  #answerReads(batch: Batch, nowMs: number): void {
    for (; batch.answered < batch.count && batch.offsets[batch.answered] !== IS_WRITE; batch.answered++) {
      const client = batch.clients[batch.answered];
      read.attach(batch.reads.buffer);
      scanRequest(read, batch.offsets[batch.answered]);
      client.waiting[this.id]--;
      this.#answer(client, batch.tickets[batch.answered], read, nowMs);
    }
  }

  #answer(client: Client, ticket: number, args: ArgumentBytes, nowMs: number): void {
    const output = client.beginReply(ticket);
    if (!this.#store.get(args, nowMs, output)) output.appendText("$-1\r\n");
    client.endReply(ticket);
  }
}
