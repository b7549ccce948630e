/** Arguments for generated commands: ordinary ones that mostly make sense, and extreme ones. */
import type { Random } from "../../../src/foundation/base/random.ts";
import { pick, type Values } from "./generator.ts";

const GROUPS = ["string", "bitmap", "hyperloglog", "hash", "list", "set", "sorted-set", "geo", "stream"];
/** None begins with a zero byte: Redis reads numbers as C strings, and would take it for 0. */
const MEMBERS = ["a", "b", "c", "d", "1", "2", "-3", "10", "2.5", "", "\xff\x00", "m1", "m2"];
const EDGES = [
  "2147483647",
  "-2147483648",
  "4294967296",
  "9007199254740993",
  "9223372036854775807",
  "-9223372036854775808",
  "9223372036854775808",
];

/** The keys of each type are `TYPE:0` to `TYPE:2`. */
export class OrdinaryValues implements Values {
  protected readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  key(group: string): string {
    const own = GROUPS.includes(group) && this.random.nextBelow(12) > 0;
    return `${own ? group : pick(this.random, GROUPS)}:${this.random.nextBelow(3)}`;
  }

  text(name: string): string {
    const { random } = this;
    if (name === "id" || name === "lastid" || name.endsWith("-id") || name === "threshold")
      return pick(random, [
        "0",
        "1",
        "3",
        `${random.nextBelow(40)}-${random.nextBelow(3)}`,
        `${random.nextBelow(40)}`,
        ">",
        "$",
        "+",
      ]);
    if (name === "group" || name === "consumer") return `${name}${random.nextBelow(2)}`;
    if (name === "encoding") return pick(random, ["u1", "u8", "i8", "i5", "u63", "i64"]);
    if (name === "min" || name === "max" || name === "stop")
      return pick(random, ["-", "+", "[a", "(b", "[c", "0", "-1", "2"]);
    if (name === "script")
      return pick(random, ["return 1", "return redis.call('TYPE', KEYS[1])", "return ARGV"]);
    if (/time|idle|ttl|bit|index|db|len|rank|num|limit/.test(name)) return this.integer(name);
    return pick(random, MEMBERS);
  }

  integer(name: string): string {
    const { random } = this;
    if (random.nextBelow(20) === 0) return pick(random, EDGES);
    if ((name === "start" || name === "end") && random.nextBelow(3) === 0)
      return pick(random, ["-", "+", "(1", "0", "-1"]);
    return String(pick(random, [0, 0, 1, 1, 2, 3, 5, 10, 100, -1, -1, -2, -10]));
  }

  double(name: string): string {
    const { random } = this;
    if (name === "longitude" || name === "latitude") return String(random.nextBelow(4_000) / 1_000);
    if (name === "radius" || name === "width" || name === "height")
      return pick(random, ["0", "50", "500", "30000"]);
    return pick(random, ["0", "1", "2", "-1", "1.5", "-0.25", "100", "1e3", "inf", "-inf", "(1", "nan"]);
  }

  pattern(): string {
    return pick(this.random, [
      "*",
      "#",
      "nosort",
      "a*",
      "[a-c]",
      "?",
      "*:[01]",
      "string:*",
      "hash:*->a",
      "*1*",
    ]);
  }

  repeats(): number {
    return this.random.nextBetween(1, 4);
  }
}

/** Mostly ordinary, so that commands get past their checks; but each command may have one argument or two at a limit. */
export class ExtremeValues extends OrdinaryValues {
  /** What the current request may still carry. */
  #bytesLeft = 0;
  #argumentsLeft = 0;

  beginRequest(): void {
    this.#bytesLeft = 6 * 2 ** 20;
    this.#argumentsLeft = 200_000;
  }

  override key(group: string): string {
    return this.#isExtreme(40)
      ? this.#long(pick(this.random, [200, 20_000, 65_535, 65_536]))
      : super.key(group);
  }

  override text(name: string): string {
    if (this.#isExtreme(8))
      return this.#long(pick(this.random, [13, 254, 255, 2_048, 5_120, 70_000, 1_100_000, 4_000_000]));
    return this.#isExtreme(6) ? `m${this.random.nextBelow(100_000)}` : super.text(name);
  }

  override integer(name: string): string {
    if (this.#isExtreme(60)) return this.#long(300_000);
    if (!this.#isExtreme(3)) return super.integer(name);
    const sizes = [
      1_000, 8_193, 25_000, 100_000, 1_000_000, 1_000_001, 8_388_607, 16_777_215, 33_554_431, 134_217_727,
    ];
    return String(pick(this.random, sizes) * pick(this.random, [1, 1, -1]));
  }

  override double(name: string): string {
    if (this.#isExtreme(40)) return this.#long(300_000);
    return this.#isExtreme(6)
      ? pick(this.random, ["1e308", "-1e308", "1e-5000", "5e-324", "180", "-85.05112878", "1e7"])
      : super.double(name);
  }

  override pattern(): string {
    if (!this.#isExtreme(3)) return super.pattern();
    const unit = pick(this.random, ["*a", "*?", "[]", "[^b]", "a", "?", "*", "\\"]);
    const count = Math.min(this.#bytesLeft >>> 2, pick(this.random, [30, 2_000, 30_000, 1_000_000]));
    this.#bytesLeft -= count * unit.length;
    return `*${unit.repeat(count)}b${pick(this.random, ["", "*"])}`;
  }

  override repeats(): number {
    if (!this.#isExtreme(6)) return super.repeats();
    const count = Math.min(
      pick(this.random, [129, 1_000, 2_049, 20_000, 150_000]),
      Math.max(1, this.#argumentsLeft),
    );
    this.#argumentsLeft -= count;
    return count;
  }

  #isExtreme(oneIn: number): boolean {
    return this.random.nextBelow(oneIn) === 0;
  }

  #long(wanted: number): string {
    const bytes = Math.max(1, Math.min(wanted, this.#bytesLeft));
    this.#bytesLeft -= bytes;
    return (
      pick(this.random, ["a", "1", " ", "\x00", "\xff"]).repeat(bytes - 1) +
      pick(this.random, ["a", "1", "x"])
    );
  }
}

/** Commands that fill keys of every type with about `count` members of `bytes` each. */
export function* fillCommands(
  random: Random,
  count: number,
  bytes: number,
  withFieldExpiry = true,
): Generator<string[]> {
  const members = (of: (member: string, at: number) => readonly string[]): string[] =>
    Array.from({ length: count }, (_, at) => of(`m${at}`.padStart(bytes, "a"), at)).flat();
  const expireSome = (key: string): string[] => {
    const fields = members((member, at) => (at % 3 === 1 ? [] : [member]));
    return [
      "HPEXPIRE",
      key,
      pick(random, ["1", "30", "1000000"]),
      "FIELDS",
      String(fields.length),
      ...fields,
    ];
  };
  const fills: Record<string, (key: string) => string[][]> = {
    string: (key) => [
      ["SET", key, count * bytes < 500 ? String(count) : "1".repeat(Math.min(count * bytes, 2 ** 22))],
    ],
    bitmap: (key) => [["SETBIT", key, String(Math.min(count * bytes * 8, 2 ** 25)), "1"]],
    hyperloglog: (key) => [["PFADD", key, ...members((member) => [member])]],
    hash: (key) => [
      ["HSET", key, ...members((member, at) => [member, String(at)])],
      ...(withFieldExpiry && random.nextBelow(2) === 0 ? [expireSome(key)] : []),
    ],
    list: (key) => [["RPUSH", key, ...members((member, at) => [bytes > 8 ? member : String(at % 3)])]],
    set: (key) => [["SADD", key, ...members((member) => [member])]],
    "sorted-set": (key) => [["ZADD", key, ...members((member, at) => [String(at % 7), member])]],
    geo: (key) => [
      [
        "GEOADD",
        key,
        ...members((member, at) => [String((at % 300) / 100), String((at % 271) / 100), member]),
      ],
    ],
    stream: (key) => [
      [
        "EVAL",
        "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], i .. '-0', 'f', ARGV[2]) end",
        "1",
        key,
        String(Math.min(count, 12_000)),
        "a".repeat(bytes),
      ],
      ["XGROUP", "CREATE", key, "group0", "0"],
      ["XGROUP", "CREATE", key, "group1", "0"],
      [
        "XREADGROUP",
        "GROUP",
        "group0",
        "consumer0",
        "COUNT",
        String(Math.ceil(count / 2)),
        "STREAMS",
        key,
        ">",
      ],
    ],
  };
  for (const [type, fill] of Object.entries(fills))
    for (const number of [0, 1]) if (random.nextBelow(4) > number) yield* fill(`${type}:${number}`);
}
