/** The byte path of each command against its `run`: whatever the path accepts, both send the same bytes and reply in the same way. */
import { expect, test } from "vitest";
import { argumentsIn } from "../../../src/execution/commands/database-arguments.ts";
import { missingPermission } from "../../../src/execution/commands/permission-check.ts";
import { scanRequest } from "../../../src/execution/resp/request-scan.ts";
import { RespWriter } from "../../../src/execution/resp/resp-writer.ts";
import { ArgumentBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { arityAllows } from "../../../src/storage/shard/execution/command-metadata.ts";
import { logOpSpec } from "../../../src/storage/shard/log-op-table.ts";
import { encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";
import { generate, mutate, pick, TEMPLATES } from "../../fuzz/commands/generator.ts";
import { encodeRequest } from "../../support/resp-client.ts";

const NUMBERS = [
  "1",
  "7",
  "60",
  "999999999999",
  "1000000000000",
  "9007199254740993",
  "0",
  "-1",
  "01",
  "+1",
  "1.0",
  "1e3",
  " 1",
  "",
];
const WORDS = ["nx", "XX", "Ex", "pX", "get", "keepttl", "\x0e\x18", "", "\xff", "v".repeat(300)];

function valuesFrom(random: Random) {
  const text = () => pick(random, random.nextBelow(2) === 0 ? WORDS : NUMBERS);
  const number = () => pick(random, NUMBERS.slice(0, random.nextBelow(2) === 0 ? 4 : undefined));
  const key = () => pick(random, ["k", "{tag}k", "\x00\r\n", "k".repeat(200)]);
  return {
    key,
    text,
    integer: number,
    double: number,
    pattern: text,
    repeats: () => random.nextBetween(1, 2),
  };
}

/** What `run` sends for `args`; null if it replies by itself or does anything else. */
function sentByRun(spec, args: readonly string[], database: number) {
  const writer = new ByteWriter();
  let sent = null;
  spec.run({
    args,
    spec,
    database,
    shardApi: {
      wallMs: () => 1_800_000_000_000,
      shardOf: () => 0,
      read(_shard, query, _consistency, _timeoutMs, sink) {
        encodeQuery(writer, query);
        sink.reply([]);
      },
    },
    answer(form) {
      if (writer.length > 0) sent = { isWrite: false, form };
    },
    arg: (index) => args[index],
    valueArg: (index) => args[index],
    valueFits: () => true,
    refuse: () => {},
    writeKey(_key, command, form) {
      logOpSpec(command).write(writer, command);
      sent = { isWrite: true, form };
    },
    writeOn(_shard, command, form) {
      this.writeKey("", command, form);
    },
    readOn(_shard, query, form) {
      this.readKey("", query, form);
    },
    readKey(_key, query, form) {
      encodeQuery(writer, query);
      sent = { isWrite: false, form };
    },
  });
  return sent === null ? null : { ...sent, bytes: Buffer.from(writer.copy()).toString("latin1") };
}

function written(form, value) {
  const writer = new RespWriter();
  form(writer, value);
  return writer.take().join("");
}

const SPECS = COMMAND_SPECS.filter(({ bytes }) => bytes !== undefined);

test("the most frequent commands are on the byte path", () => {
  const wanted =
    "get mget set setex setnx del exists incr incrby decr expire hget hset hdel hincrby sadd sismember zadd zrange lpush lpop".split(
      " ",
    );
  expect(SPECS.map(({ name }) => name)).toEqual(expect.arrayContaining(wanted));
});

test.each(SPECS.map((spec) => [spec.name, spec]))("%s encodes what it would send", (name, spec) => {
  const random = new Random(0, 48);
  const values = valuesFrom(random);
  const template = TEMPLATES.find(({ words }) => words[0] === name);
  let accepted = 0;
  for (let round = 0; round < (spec.inShard === null ? 1_000 : 40); round++) {
    let args = generate(template, values, random);
    while (random.nextBelow(3) === 0) args = mutate(args, values, random);
    if (args.length < 2 || !arityAllows(spec.arity, args.length)) continue;
    const scanned = new ArgumentBytes();
    scanned.attach(Buffer.from(encodeRequest(...args), "latin1"));
    const writer = new ByteWriter();
    scanned.database = round % 3;
    if (scanRequest(scanned, 0) !== "complete" || !spec.bytes.encode(scanned, writer)) continue;
    accepted++;
    const sent = sentByRun(spec, argumentsIn(scanned.database, spec, args), scanned.database);
    expect([args, sent?.bytes]).toEqual([args, Buffer.from(writer.copy()).toString("latin1")]);
    expect(sent.isWrite).toBe(spec.flags.includes("write"));
    // The path checks only the command and this access to the keys that it knows.
    const keys = args.slice(1, spec.bytes.hasOnlyKeys ? undefined : 2);
    const mayUse = (key, access) => keys.includes(key) && (sent.isWrite || !access.includes("write"));
    expect(missingPermission({ mayRun: () => true, mayUse, mayReadAll: false }, spec, args)).toBeNull();
    // An unconditional SET always has a version, for which its two forms agree.
    if (sent.form !== (spec.bytes.formFor?.(args) ?? spec.bytes.form))
      expect([name, written(sent.form, 5)]).toEqual(["set", written(spec.bytes.form, 5)]);
  }
  expect(accepted).toBeGreaterThan(0);
});
