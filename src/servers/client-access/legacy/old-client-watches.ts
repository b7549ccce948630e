/**
 * The watches of one client of release 0.2.0 in a cluster with crc16 whose shards have split. That client knows a single shard, so it gets
 * the changes of all shards as one stream. Their revisions count from 1 for each watch, which therefore cannot be resumed.
 */

import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { readShardId } from "../../../foundation/encoding/id-codec.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { FRAME_WATCH } from "../../../network/transport/format/frame-types.ts";
import type { Change } from "../../../storage/shard/change.ts";
import {
  OP_CANCEL,
  OP_CHANGE,
  OP_ENDED,
  OP_STARTED,
  OP_SUBSCRIBE,
  writeChange,
} from "../../../streams/changes/watch-frames.ts";
import type { ChangeFlow, Watches } from "../../../streams/changes/watches.ts";

/** The watches of one prefix share a flow: a near cache opens many, only to ask for their positions. */
interface Prefix {
  readonly flow: ChangeFlow | null;
  /** The last revision by watch; absent until it has started. */
  readonly revisions: Map<number, number>;
  readonly ids: Set<number>;
}

export class OldClientWatches {
  readonly #watches: Pick<Watches, "flowTo">;
  readonly #channel: Channel;
  readonly #prefixes = new Map<string, Prefix>();

  constructor(watches: Pick<Watches, "flowTo">, channel: Channel) {
    this.#watches = watches;
    this.#channel = channel;
  }

  /** Handles a WATCH frame from the client. Throws `WireError` if it is malformed. */
  onFrame(body: Uint8Array): void {
    const reader = new ByteReader(body);
    const [operation, id] = [reader.u8(), reader.varint()];
    if (operation !== OP_SUBSCRIBE && operation !== OP_CANCEL)
      reader.fail("invalid watch operation of a client");
    this.#forget(id);
    if (operation === OP_CANCEL) return;
    const [shard, prefix, next] = [readShardId(reader), reader.latin1(), reader.varint()];
    if (shard === 0 && next === 0) this.#subscribe(id, prefix);
    else this.#end(id);
  }

  close(): void {
    for (const { flow } of this.#prefixes.values()) flow?.end();
    this.#prefixes.clear();
  }

  #subscribe(id: number, name: string): void {
    const prefix = this.#prefixes.get(name) ?? this.#open(name);
    prefix.ids.add(id);
    if (prefix.flow === null) this.#end(id);
    void prefix.flow?.started.then(() => {
      if (!prefix.ids.has(id)) return;
      prefix.revisions.set(id, 0);
      this.#send(OP_STARTED, id, (writer) => writer.varint(0));
    });
  }

  #open(name: string): Prefix {
    const [revisions, ids] = [new Map<number, number>(), new Set<number>()];
    const changed = (change: Change): void => {
      for (const [id, last] of revisions) {
        revisions.set(id, last + 1);
        this.#send(OP_CHANGE, id, (writer) => writeChange(writer, { ...change, revision: last + 1 }));
      }
    };
    const ended = (): void => {
      for (const id of ids) this.#end(id);
    };
    const prefix = { flow: this.#watches.flowTo({ changed, ended }, name), revisions, ids };
    this.#prefixes.set(name, prefix);
    return prefix;
  }

  #end(id: number): void {
    this.#forget(id);
    this.#send(OP_ENDED, id, (writer) => writer.bool(true));
  }

  #forget(id: number): void {
    for (const [name, { flow, revisions, ids }] of this.#prefixes) {
      revisions.delete(id);
      if (!ids.delete(id) || ids.size > 0) continue;
      this.#prefixes.delete(name);
      flow?.end();
    }
  }

  #send(operation: number, id: number, write: (writer: ByteWriter) => void): void {
    const writer = this.#channel.beginFrame(FRAME_WATCH);
    if (writer === null) {
      this.#channel.destroy(new Error("the client does not read the changes of its watches"));
      return;
    }
    writer.u8(operation);
    writer.varint(id);
    write(writer);
    this.#channel.endFrame();
  }
}
