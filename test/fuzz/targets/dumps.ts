/** Payloads of RESTORE and FUNCTION RESTORE with valid checksums. What is accepted must survive DUMP, a snapshot and reads. */
import { deepStrictEqual, equal, ok } from "node:assert";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { sealed, unsealed } from "../../../src/storage/rdb/dump-footer.ts";
import { dumpOf } from "../../../src/storage/rdb/dump-payload.ts";
import { dumpOfLibraries, librariesFrom } from "../../../src/storage/rdb/libraries-dump.ts";
import { bytesOfNumber } from "../../../src/storage/rdb/little-endian.ts";
import { listpackOf } from "../../../src/storage/rdb/packed-lists.ts";
import { lengthText, stringText } from "../../../src/storage/rdb/rdb-encoding.ts";
import { decodeSnapshotChunk, encodeSnapshotChunk } from "../../../src/storage/shard-codec/snapshot-codec.ts";
import { restoredFrom } from "../../support/decoders.ts";
import { createRunner, ScriptReplica } from "../../support/script-replica.ts";
import { shown, survives, timed } from "../inputs/checks.ts";
import { Dice } from "../inputs/dice.ts";
import { compressed, repeatedList, streamWithName, ziplistOf } from "../inputs/dump-payloads.ts";
import type { Target } from "../target.ts";

const WORDS = [
  "\x80\xff\xff\xff\xff",
  `\x81${"\xff".repeat(8)}`,
  "\x81\0\x1f\xff\xff\xff\xff\xff\xff",
  "\xc3",
  "\xc2",
  "\xe0\xff\0",
  "\xf0",
  "\xf4",
  "\0",
  "\x01",
  "\x02",
];
const BOMB_MS_MAX = 5_000;
const runner = createRunner();

const FILL = `for i = 1, tonumber(ARGV[1]) do
    redis.call('hset', 'h', i, 'v') redis.call('rpush', 'l', i) redis.call('sadd', 's', 'm' .. i)
    redis.call('zadd', 'z', i / 3, i) redis.call('xadd', 'x', i .. '-1', 'f' .. i % 2, i)
  end
  redis.call('xgroup', 'create', 'x', 'g', 0) redis.call('xgroup', 'create', 'x', 'h', '$')
  for i = 1, 2 do redis.call('xreadgroup', 'group', 'g', 'c' .. i, 'count', 2, 'streams', 'x', '>') end
  redis.call('xdel', 'x', '2-1')
  return redis.call('dump', ARGV[2])`;
const USE = `redis.call('restore', 'k', 0, ARGV[1])
  for _, command in ipairs({{'hgetall', 'k'}, {'lrange', 'k', 0, -1}, {'spop', 'k'}, {'zpopmin', 'k'}, {'xinfo', 'stream', 'k', 'full'},
    {'xadd', 'k', '*', 'a', 1}, {'xreadgroup', 'group', 'g', 'c1', 'streams', 'k', '>'}, {'xreadgroup', 'group', 'g', 'c1', 'streams', 'k', 0},
    {'xautoclaim', 'k', 'g', 'c2', 0, 0}, {'xgroup', 'delconsumer', 'k', 'g', 'c1'}, {'xtrim', 'k', 'maxlen', 1}, {'dump', 'k'}}) do
    redis.pcall(unpack(command))
  end`;

/** The body of a dump. With `damage`, its packed part is changed before it is wrapped. */
function packedBody(dice: Dice, damage: (text: string) => string): string {
  const members = Array.from({ length: 2 + 2 * dice.size(20) }, (_, at) => String(at * 37));
  const wrap = (text: string) => (dice.oneIn(2) ? compressed : stringText)(damage(text));
  const numbers = members.map((member) => bytesOfNumber(Number(member), 2)).join("");
  const stream = [1, 0, 1, "f", 0, 2, 1, 0, "v", 4];
  return dice.pick([
    () =>
      dice.pick(["\x10", "\x11", "\x14", "\x12\x01\x02"]) +
      wrap(listpackOf(members.map((member) => (dice.oneIn(2) ? member : Number(member))))),
    () => dice.pick(["\x0a", "\x0c", "\x0d", "\x0e\x01"]) + wrap(ziplistOf(members)),
    () => `\x0b${wrap(`\x02\0\0\0${bytesOfNumber(members.length, 4)}${numbers}`)}`,
    () => `\x03${lengthText(members.length / 2)}${members.map(stringText).join("")}`,
    () => `\x0f\x01${stringText("\0".repeat(16))}${wrap(listpackOf(stream))}\x01\x01\0\0`,
    () => `\0${wrap(members.join().repeat(3))}`,
  ])();
}

function check(body: string): string {
  const dump = sealed(body);
  survives("RESTORE", dump, null, () => {
    const restored = restoredFrom(dump);
    if (restored.type !== "value") return;
    const again = restoredFrom(dumpOf(restored.value));
    ok(again.type === "value", "its own dump is refused");
    const [replica, follower] = [new ScriptReplica(true, runner), new ScriptReplica(true, runner)];
    replica.eval(USE, dump);
    const [source, sink] = [replica.machine.beginSnapshot(), follower.machine.beginRestore()];
    for (let chunk = source.next(10_000); chunk !== null; chunk = source.next(10_000)) {
      const writer = new ByteWriter();
      encodeSnapshotChunk(writer, chunk);
      sink.write(decodeSnapshotChunk(writer.copy()));
    }
    sink.finish();
    equal(follower.machine.digest(), replica.machine.digest());
  });
  return dump;
}

function checkBomb(dice: Dice): void {
  const dump = sealed(
    dice.pick([
      () => repeatedList("a".repeat(1 + dice.size(4_000_000)), 300, false),
      () => repeatedList(listpackOf(Array(1 + dice.size(100_000)).fill(1)), 1 + dice.size(1_000), true),
      () => streamWithName("n".repeat(dice.size(1_000_000)), 1 + dice.size(50_000)),
    ])(),
  );
  const loop = "for i = 1, 1e9 do redis.pcall('restore', 'k', 0, ARGV[1], 'replace') end";
  timed(
    () => shown(dump),
    () => BOMB_MS_MAX,
    () => restoredFrom(dump),
  );
  timed(
    () => `a loop over ${shown(dump)}`,
    () => BOMB_MS_MAX,
    () => new ScriptReplica(true, runner).eval(loop, dump),
  );
}

export const target: Target = {
  name: "dumps",
  weight: 2,
  quickSeeds: 15,
  run(seed) {
    const dice = new Dice(seed);
    const filled = new ScriptReplica(true, runner).eval(
      FILL,
      String(1 + dice.size(150)),
      dice.pick([..."hlszxxx"]),
    );
    const own = unsealed(String((filled as unknown[]).at(-1))) ?? "";
    for (const body of [own, packedBody(dice, (text) => text)])
      equal(restoredFrom(check(body)).type, "value", `${shown(body)} is refused`);
    const sources = dice.list(3, () => dice.bytes(100));
    deepStrictEqual(librariesFrom(dumpOfLibraries(sources)), sources);
    for (let left = 20; left > 0; left--) {
      check(dice.mutate(own, WORDS));
      // Groups and consumers are at the end.
      check(own.slice(0, -120) + dice.mutate(own.slice(-120), WORDS));
      check(packedBody(dice, (text) => dice.mutate(text, WORDS)));
      check(
        dice.mutate(
          packedBody(dice, (text) => text),
          WORDS,
        ),
      );
      const libraries = sealed(
        dice.mutate(sources.map((source) => `\xf5${compressed(source)}`).join(""), WORDS),
      );
      survives("FUNCTION RESTORE", libraries, null, () => librariesFrom(libraries));
    }
    if (seed % 40 === 0) checkBomb(dice);
  },
};
