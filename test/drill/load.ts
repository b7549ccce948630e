/** The clients of the drill. They write at a given rate through all nodes in service, as behind a load balancer, and check every read. */
import type { Random } from "../../src/foundation/base/random.ts";
import { Histogram } from "../bench/histogram.ts";
import { waitUntil } from "../bench/wait-until.ts";
import { Connection } from "./connection.ts";
import type { Contents, Extent, Key } from "./contents.ts";

const IN_FLIGHT_MAX = 256;
const READ_BACK_IN_FLIGHT = 1_024;
const TICK_MS = 10;
const READ_SHARE = 0.1;
/** One in this many keys is never overwritten, so that no later write hides its loss. */
const COLD_EVERY = 4;

/** What the clients saw in one period. */
export class Tally {
  readonly beganMs = performance.now();
  readonly writeLatencies = new Histogram();
  writtenBytes = 0;
  failedWrites = 0;
  firstFailure: string | null = null;

  get figures(): { seconds: number; writtenBytes: number; p99Ms: number } {
    return {
      seconds: this.seconds,
      writtenBytes: this.writtenBytes,
      p99Ms: this.writeLatencies.quantileMs(0.99),
    };
  }

  get seconds(): number {
    return (performance.now() - this.beganMs) / 1_000;
  }
}

export class Load {
  /** A write counts in the tally that was current when it was sent. */
  tally = new Tally();
  readonly #contents: Contents;
  readonly #random: Random;
  readonly #fail: (reason: string) => void;
  readonly #targets: { readonly port: number; connection: Connection }[] = [];
  readonly #inFlight = new Set<Promise<void>>();
  #timer: NodeJS.Timeout | undefined;
  #creditBytes = 0;

  constructor(contents: Contents, random: Random, fail: (reason: string) => void) {
    this.#contents = contents;
    this.#random = random;
    this.#fail = fail;
  }

  attach(port: number): void {
    this.#targets.push({ port, connection: new Connection(port) });
  }

  /** Takes a node out of service, and waits for its replies. */
  async detach(port: number): Promise<void> {
    const [target] = this.#targets.splice(
      this.#targets.findIndex((each) => each.port === port),
      1,
    );
    await this.replies();
    target?.connection.close();
  }

  /** Resolves when the requests that are now in flight have ended. */
  async replies(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** Writes new keys with `bytes` in all, as fast as possible. */
  async fill(bytes: number): Promise<void> {
    const keys: Key[] = [];
    for (let added = 0; added < bytes; added += keys.at(-1)?.bytes ?? 0) keys.push(this.#contents.add());
    await this.#forEach(keys, IN_FLIGHT_MAX, (key) => this.#write(key));
  }

  /** Starts the traffic, or changes its rate, which may be Infinity. Delayed clients make up for at most one second. */
  run(bytesPerSecond: number): void {
    this.stop();
    let tickedMs = performance.now();
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      this.#creditBytes = Math.min(
        bytesPerSecond,
        this.#creditBytes + (bytesPerSecond * (nowMs - tickedMs)) / 1_000,
      );
      tickedMs = nowMs;
      this.#sendDue();
    }, TICK_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#creditBytes = 0;
  }

  /** Checks the version of every key that should exist. The traffic pauses, because each read would wait behind its writes. */
  async verifyVersions(bytesPerSecond: number): Promise<void> {
    this.stop();
    await this.replies();
    await this.#verify("head", this.#connection(), false);
    this.run(bytesPerSecond);
  }

  /** Checks every byte in the replicas of one node. The traffic must have stopped. */
  async verifyCopy(port: number): Promise<void> {
    const connection = new Connection(port);
    try {
      const reply = await connection.send(["READONLY"]);
      if (reply instanceof Error) throw reply;
      await this.#verify("whole", connection, true);
    } finally {
      connection.close();
    }
  }

  close(): void {
    this.stop();
    for (const { connection } of this.#targets.splice(0)) connection.close();
  }

  #verify(extent: Extent, connection: Connection, mayLag: boolean): Promise<void> {
    const read = async (key: Key): Promise<string | null> => {
      const reply = await connection.send(this.#contents.readRequest(key, extent));
      if (reply instanceof Error) return reply.message;
      const fault = this.#contents.check(key, extent, reply);
      if (fault !== null && !mayLag) this.#fail(fault);
      return fault;
    };
    const keys = this.#contents.keys.filter((key) => key.acknowledged > 0);
    return this.#forEach(keys, READ_BACK_IN_FLIGHT, (key) =>
      waitUntil(`${key.name} is read back`, 10_000, () => read(key)),
    );
  }

  /** Runs a request for each key. The traffic must have stopped. */
  async #forEach(keys: readonly Key[], clients: number, request: (key: Key) => Promise<void>): Promise<void> {
    const remaining = keys.values();
    const client = async (): Promise<void> => {
      for (const key of remaining) await request(key);
    };
    await Promise.all(Array.from({ length: clients }, client));
  }

  #sendDue(): void {
    const { keys } = this.#contents;
    while (this.#creditBytes > 0 && this.#inFlight.size < IN_FLIGHT_MAX) {
      const at = this.#random.nextBelow(keys.length);
      const key = keys[at];
      if (key === undefined || key.isBusy) continue;
      if (this.#random.nextFloat() < READ_SHARE) this.#track(key, this.#sample(key));
      else if (at % COLD_EVERY !== 0) {
        this.#creditBytes -= key.bytes;
        this.#track(key, this.#write(key));
      }
    }
  }

  #track(key: Key, request: Promise<void>): void {
    const tracked = request.then(() => {
      key.isBusy = false;
      this.#inFlight.delete(tracked);
      this.#sendDue();
    });
    key.isBusy = true;
    this.#inFlight.add(tracked);
  }

  async #write(key: Key): Promise<void> {
    const { tally } = this;
    const version = ++key.sent;
    const sentMs = performance.now();
    const reply = await this.#connection().send(this.#contents.writeRequest(key, version));
    tally.writeLatencies.record(performance.now() - sentMs);
    if (reply instanceof Error) {
      // These errors promise that nothing was written.
      if (!/^(OOM|BUSY|CLUSTERDOWN|TRYAGAIN) /.test(reply.message)) key.uncertain.push(version);
      tally.failedWrites++;
      tally.firstFailure ??= `${new Date().toISOString()} ${reply.message}`;
    } else {
      key.acknowledged = version;
      tally.writtenBytes += key.bytes;
    }
  }

  /** Reads one whole value. A failed read says nothing about the key, which is read again after the step. */
  async #sample(key: Key): Promise<void> {
    const reply = await this.#connection().send(this.#contents.readRequest(key, "whole"));
    const fault = reply instanceof Error ? null : this.#contents.check(key, "whole", reply);
    if (fault !== null) this.#fail(fault);
  }

  #connection(): Connection {
    const target = this.#targets[this.#random.nextBelow(this.#targets.length)];
    if (target === undefined) throw new Error("no node is in service");
    if (target.connection.closed) target.connection = new Connection(target.port);
    return target.connection;
  }
}
