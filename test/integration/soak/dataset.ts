/** The bulk of the soak test's data: keys of all types, written once. A key's number determines its contents. */
import { isDeepStrictEqual } from "node:util";
import { RespError } from "../../support/resp-client.ts";
import { waitUntil } from "../wait-until.ts";

const MIB = 1024 * 1024;
const BATCH_KEYS = 200;

const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));

export class Dataset {
  keyCount = 0;
  #bytes = 0;
  /** Values are slices of this text, which does not compress. */
  readonly #text;

  constructor(random) {
    this.#text = Buffer.from(Uint32Array.from({ length: MIB }, () => random.nextU32()).buffer).toString(
      "base64",
    );
  }

  /** Adds keys until their names and contents take `mib`. */
  async growTo(client, mib) {
    while (this.#bytes < mib * MIB) {
      const keys = times(BATCH_KEYS, (at) => this.#key(this.keyCount + at));
      const writes = keys.flatMap((key) => key.writes);
      let isRetry = false;
      await waitUntil("a batch of the dataset is stored", 60_000, async () => {
        if (isRetry) await client.ask("DEL", ...keys.map(({ read }) => read[1]));
        isRetry = true;
        return await sendBatch(client, writes);
      });
      this.keyCount += BATCH_KEYS;
      for (const write of writes) for (const word of write) this.#bytes += word.length;
    }
  }

  /** Compares every `stride`th key with what was written. */
  async verify(client, stride) {
    for (let first = 0; first < this.keyCount; first += BATCH_KEYS * stride) {
      const numbers = times(BATCH_KEYS, (at) => first + at * stride).filter(
        (number) => number < this.keyCount,
      );
      const keys = numbers.map((number) => this.#key(number));
      const reads = keys.map(({ read }) => read);
      const replies = await waitUntil("a batch of the dataset is read", 10_000, () =>
        sendBatch(client, reads),
      );
      for (const [at, { read, expected }] of keys.entries()) {
        const reply = read[0] === "SMEMBERS" ? replies[at].sort() : replies[at];
        if (!isDeepStrictEqual(reply, expected))
          throw new Error(`${read[1]} differs at ${client.door}: ${JSON.stringify(reply).slice(0, 200)}`);
      }
    }
  }

  #key(number) {
    const name = `data:${number}`;
    const value = (at, length) => {
      const start = (number * 7_919 + at * 104_729) % (this.#text.length - length);
      return this.#text.slice(start, start + length);
    };
    const isLarge = number % 20_000 < 6;
    const members = () => times(isLarge ? 2_000 : 1 + (number % 23), (at) => `${at}:${value(at, 200)}`);
    const key = (writes, read, expected) => ({ writes, read, expected });
    switch (number % 20) {
      case 0: {
        const values = members();
        const fields = values.map((_, at) => `field${at}`);
        const pairs = fields.flatMap((field, at) => [field, values[at]]);
        return key([["HSET", name, ...pairs]], ["HMGET", name, ...fields], values);
      }
      case 1:
        return key([["RPUSH", name, ...members()]], ["LRANGE", name, "0", "-1"], members());
      case 2:
        return key([["SADD", name, ...members()]], ["SMEMBERS", name], members().sort());
      case 3: {
        const scored = members().flatMap((member, at) => [`${at}`, member]);
        return key([["ZADD", name, ...scored]], ["ZRANGE", name, "0", "-1"], members());
      }
      case 4: {
        const entries = times(3, (at) => [`${at + 1}-0`, ["body", value(at, 500)]]);
        const writes = entries.map(([id, fields]) => ["XADD", name, id, ...fields]);
        return key(writes, ["XRANGE", name, "-", "+"], entries);
      }
      default: {
        const text = value(0, isLarge ? MIB : [30, 200, 1_000, 1_000, 3_000, 8_000, 16_000][number % 7]);
        return key([["SET", name, text]], ["GET", name], text);
      }
    }
  }
}

/** Sends a pipeline, and throws its first error once all replies have arrived. */
export async function sendBatch(client, commands) {
  const replies = await Promise.all(commands.map((command) => client.sendAll(command)));
  const error = replies.find((reply) => reply instanceof RespError);
  if (error !== undefined) throw new Error(error.message);
  return replies;
}
