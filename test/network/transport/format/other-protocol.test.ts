import { expect, it } from "vitest";
import { otherProtocol } from "../../../../src/network/transport/format/other-protocol.ts";

it.each([
  ["HTTP/1.1 400 Bad Request", "an HTTP server"],
  ["-ERR Protocol error", "a Redis server"],
  ["+OK\r\n", "a Redis server"],
  ["SSH-2.0-OpenSSH_9.2", "another kind of server"],
  ["\0\0\u0001\u0002", null],
  ["\u0015\u0003\u0003\0", null],
])("%j is the answer of %s", (answer, kind) => {
  expect(otherProtocol(Buffer.from(answer, "latin1").readUInt32BE(0))).toBe(kind);
});
