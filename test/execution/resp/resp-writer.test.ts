import { describe, expect, test } from "vitest";
import { RespWriter } from "../../../src/execution/resp/resp-writer.ts";
import { isShared, pooledCopyOf } from "../../../src/foundation/base/buffers/buffer-pool.ts";
import { Random } from "../../../src/foundation/base/random.ts";

function written(write: (writer: RespWriter) => void, version: 2 | 3 = 2): string {
  const writer = new RespWriter();
  writer.version = version;
  write(writer);
  const { length } = writer;
  const bytes = writer.take().join("");
  expect(length).toBe(bytes.length);
  return bytes;
}

describe("each kind of reply in RESP2 and RESP3", () => {
  const cases: readonly (readonly [string, (writer: RespWriter) => void, string, string])[] = [
    ["a status", (writer) => writer.simple("OK"), "+OK\r\n", "+OK\r\n"],
    ["an error", (writer) => writer.error("ERR no"), "-ERR no\r\n", "-ERR no\r\n"],
    ["an integer", (writer) => writer.integer(-7), ":-7\r\n", ":-7\r\n"],
    [
      "a big integer",
      (writer) => writer.integer(2n ** 63n - 1n),
      ":9223372036854775807\r\n",
      ":9223372036854775807\r\n",
    ],
    ["bytes", (writer) => writer.bulk("a\r\n\xff"), "$4\r\na\r\n\xff\r\n", "$4\r\na\r\n\xff\r\n"],
    ["no bytes", (writer) => writer.bulk(""), "$0\r\n\r\n", "$0\r\n\r\n"],
    ["absence", (writer) => writer.null(), "$-1\r\n", "_\r\n"],
    ["an array", (writer) => writer.array(3), "*3\r\n", "*3\r\n"],
    ["a map", (writer) => writer.map(2), "*4\r\n", "%2\r\n"],
    ["a set", (writer) => writer.set(2), "*2\r\n", "~2\r\n"],
    ["text", (writer) => writer.verbatim("hi"), "$2\r\nhi\r\n", "=6\r\ntxt:hi\r\n"],
  ];

  test.each(cases)("%s", (_, write, inResp2, inResp3) => {
    expect(written(write, 2)).toBe(inResp2);
    expect(written(write, 3)).toBe(inResp3);
  });
});

test("an error stays on one line, whatever it repeats of the request", () => {
  expect(written((writer) => writer.error("ERR a\r\nb\nc"))).toBe("-ERR a  b c\r\n");
});

test("large values keep their place among small ones, and no piece comes near the limit of a string", () => {
  const large = "x".repeat(5 * 1024 * 1024);
  const writer = new RespWriter();
  writer.simple("OK");
  writer.bulk(large);
  for (let n = 0; n < 3_000; n++) writer.bulk("y".repeat(1_000));
  writer.integer(1);
  const pieces = writer.take();
  expect(pieces.join("")).toBe(
    `+OK\r\n$${large.length}\r\n${large}\r\n${`$1000\r\n${"y".repeat(1_000)}\r\n`.repeat(3_000)}:1\r\n`,
  );
  expect(Math.max(...pieces.map((piece) => piece.length))).toBeLessThanOrEqual(large.length);
  expect(pieces.length).toBeGreaterThan(4);
});

test("a pooled value stays in its buffer, which the writer retains until the reply is taken or discarded", () => {
  const value = pooledCopyOf(Buffer.alloc(20_000, "v"));
  const writer = new RespWriter();
  writer.simple("OK");
  writer.pooledBulk(value);
  writer.truncate(5);
  expect(isShared(value)).toBe(false);
  writer.pooledBulk(value);
  expect(isShared(value)).toBe(true);
  const [head, body, end] = writer.take();
  expect([head, body === value, end]).toEqual(["+OK\r\n$20000\r\n", true, "\r\n"]);
});

test("taking leaves nothing behind", () => {
  const writer = new RespWriter();
  writer.simple("OK");
  writer.take();
  expect(writer.length).toBe(0);
  expect(writer.take()).toEqual([]);
});

test("consecutive strings are framed correctly, whatever their lengths", () => {
  const lengths = [...Array.from({ length: 1_100 }, (_, length) => length), 2_000_000, 0, 5];
  const values = lengths.map((length) => "a\xff\r\n".repeat(length).slice(0, length));
  const singly = written((writer) => {
    for (const value of values) writer.bulk(value);
  });
  expect(singly === values.map((value) => `$${value.length}\r\n${value}\r\n`).join("")).toBe(true);
});

test("writers that alternate and truncate keep their own output", () => {
  const random = new Random(7, 1);
  const sides = [0, 1, 2].map(() => ({ writer: new RespWriter(), expected: "" }));
  const lengths = [0, 1, 9, 10, 99, 100, 990, 999, 999, 1_000, 20_000];
  let side = sides[0];
  for (let step = 0; step < 3_000; step++) {
    if (random.nextBelow(100) === 0) side = sides[random.nextBelow(sides.length)];
    const { writer, expected: before } = side;
    const length =
      step % 400 === 0 ? 1_100_000 : lengths[random.nextBelow(lengths.length - (step % 50 === 0 ? 0 : 2))];
    const value = String.fromCharCode(random.nextBelow(256)).repeat(length);
    const number = [0, -1, 2 ** 31 - 1, 2 ** 31, step][step % 40 < 4 ? step % 40 : 4];
    const stored = Buffer.from(`..${value}.`, "latin1");
    writer.integer(number);
    if (step % 2 === 0) writer.bulk(value);
    else writer.bulkBytes(new DataView(stored.buffer, stored.byteOffset + 1), 1, length);
    writer.simple("OK");
    if (step % 800 === 0 || random.nextBelow(60) === 0) writer.truncate(before.length);
    else side.expected += `:${number}\r\n$${length}\r\n${value}\r\n+OK\r\n`;
    expect(writer.length).toBe(side.expected.length);
  }
  for (const { writer, expected } of sides) expect(writer.take().join("") === expected).toBe(true);
});
