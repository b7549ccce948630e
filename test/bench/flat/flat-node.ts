/**
 * A flat node serves `GET key` and `SET key value [EX seconds]` with no object for a request. It exists to price the product's parts, which
 * it includes one by one. It has no retries, snapshots, backpressure or removal of keys, and any failure of a peer ends it.
 * @see docs/decisions/0078-flat-data-path.md
 */
import type { Socket } from "node:net";
import { Rights } from "../../../src/execution/access/rights.ts";
import { User } from "../../../src/execution/access/user.ts";
import { scanRequest } from "../../../src/execution/resp/request-scan.ts";
import { ArgumentBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { COPIED_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import type { HashModulo } from "../../../src/foundation/sharding/shard-map.ts";
import { UNCORRECTED_CLOCK } from "../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { BATCH_FRAME, Client, FRAME_HEADER_BYTES, Link } from "./connections.ts";
import { FlatShard } from "./flat-shard.ts";
import type { Parts } from "./parts.ts";

const MANY_SHARDS = 16;
const TICK_MS = 100;
/** The rules of the restricted user, who may use the keys of the benchmark's workloads. */
const RULES = ["+get", "+set", "~key:*", "~read-mostly:*", "~large-values:*"];

const args = new ArgumentBytes();

export class FlatNode {
  readonly #links: readonly Link[];
  readonly #shards: readonly FlatShard[];
  readonly #hashModulo: HashModulo;
  readonly #user: User | null = null;
  readonly #meter: RequestMeter | null;
  readonly #ticker: NodeJS.Timeout;
  readonly #dirty: FlatShard[] = [];
  readonly #unflushed: Client[] = [];
  #inputs = 0;

  /** `peers` has the socket of each other node, and null at the position of this one. */
  constructor(peers: readonly (Socket | null)[], parts: Parts, hashModulo: HashModulo) {
    this.#hashModulo = hashModulo;
    this.#meter = parts.meters ? new RequestMeter(UNCORRECTED_CLOCK) : null;
    this.#links = peers.map(
      (socket, node) =>
        socket && new Link(socket, (bytes, start, end) => this.#onFrame(node, bytes, start, end)),
    );
    this.#shards = Array.from(
      { length: parts.shards ? MANY_SHARDS : 1 },
      (_, id) =>
        new FlatShard(id, peers.indexOf(null), this.#links, parts, this.#meter?.counts.redis ?? null),
    );
    if (parts.rights) {
      this.#user = new User("app", new Rights(["get", "set"].map((name) => ({ name, categories: [] }))));
      for (const rule of RULES) this.#user.apply(rule);
    }
    this.#ticker = setInterval(() => {
      for (const shard of this.#shards) this.#mark(shard).replication.tick();
    }, TICK_MS);
  }

  get isReady(): boolean {
    return this.#shards.every(({ replication }) => replication.hasLeader);
  }

  serve(socket: Socket): void {
    const client: Client = new Client(socket, this.#shards.length, this.#unflushed, (bytes) =>
      this.#onRequests(client, bytes),
    );
  }

  close(): void {
    clearInterval(this.#ticker);
    for (const link of this.#links) link?.close();
  }

  #onRequests(client: Client, bytes: Buffer): number {
    const meter = this.#meter;
    const arrivedMs = meter === null ? 0 : performance.now();
    const nowMs = Date.now();
    const input = this.#inputs++;
    let answered = 0;
    let at = 0;
    args.attach(bytes);
    for (; at < bytes.length; at = args.end) {
      const result = scanRequest(args, at);
      if (result === "other") throw new Error("a flat node takes only small, well-formed requests");
      if (result !== "complete") break;
      const isWrite = args.count > 2;
      const refusal = this.#refusalOf(isWrite);
      const shard = this.#mark(this.#shards[refusal === null ? this.#shardOfKey() : 0]);
      if (refusal !== null) {
        client.beginReply(client.nextTicket).appendText(refusal);
        client.endReply(client.nextTicket++);
        continue;
      }
      if (meter?.sampler.isDue()) meter.sampler.sample([args.stringAt(1)], isWrite);
      if (isWrite) shard.write(client, args);
      else if (shard.read(client, args, input, nowMs)) answered++;
    }
    if (answered > 0) meter?.counts.redis.record(false, performance.now() - arrivedMs, answered);
    return at;
  }

  #refusalOf(isWrite: boolean): string | null {
    const name = isWrite ? "set" : "get";
    const hasForm = args.count === 2 || args.count === 3 || (args.count === 5 && args.isWord(3, "ex"));
    if (!hasForm || !args.isWord(0, name) || args.end - args.offset > COPIED_BYTES_MAX)
      return "-ERR unsupported request\r\n";
    const user = this.#user;
    const isAllowed =
      user === null || (user.mayRun(name) && user.mayUse(args.stringAt(1), isWrite ? "write" : "read"));
    return isAllowed ? null : "-NOPERM no access to this key\r\n";
  }

  #shardOfKey(): number {
    if (this.#shards.length === 1) return 0;
    args.readText();
    const start = args.starts[1] - args.textStart;
    return this.#hashModulo(args.text, this.#shards.length, start, start + args.lengths[1]);
  }

  #onFrame(from: number, bytes: Buffer, start: number, end: number): void {
    const shard = this.#mark(this.#shards[bytes[start + 4]]);
    if (bytes[start + 5] === BATCH_FRAME) shard.propose(bytes.subarray(start + FRAME_HEADER_BYTES, end));
    else shard.replication.receive(from, new ByteReader(bytes, start + FRAME_HEADER_BYTES, end));
  }

  #mark(shard: FlatShard): FlatShard {
    if (!shard.isDirty && this.#dirty.push(shard) === 1) setImmediate(this.#endTurn);
    shard.isDirty = true;
    return shard;
  }

  readonly #endTurn = (): void => {
    const nowMs = Date.now();
    while (this.#dirty.length > 0) {
      const shard = this.#dirty.pop();
      shard.isDirty = false;
      shard.endTurn(nowMs);
    }
    for (const link of this.#links) link?.flush();
    while (this.#unflushed.length > 0) this.#unflushed.pop().flush();
  };
}
