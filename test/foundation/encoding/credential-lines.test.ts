import { randomBytes } from "node:crypto";
import { describe, expect, test } from "vitest";
import { parseAclFile } from "../../../src/execution/access/acl-file.ts";
import { Rights } from "../../../src/execution/access/rights.ts";
import { credentialLines, passwordsIn } from "../../../src/foundation/encoding/credential-lines.ts";
import { KeyRing } from "../../../src/network/net/secret/key-ring.ts";
import { binaryFromText } from "../../../src/storage/shard-codec/binary-text.ts";

const utf16 = (text: string) => Buffer.from(text, "utf16le");

const FORMS: Record<string, (line: string) => Buffer> = {
  "without a line end": (line) => Buffer.from(line),
  "with CRLF": (line) => Buffer.from(`${line}\r\n\r\n`),
  "with CR": (line) => Buffer.from(`# old\r${line}\r`),
  "with a byte order mark": (line) => Buffer.from(`\uFEFF# production\n${line}\n`),
  "joined from files with byte order marks": (line) => Buffer.from(`\uFEFF#former\n\uFEFF${line}\n`),
  "with indented comments": (line) => Buffer.from(`  # one\n${line}\n\t#two\n`),
  "with spaces around": (line) => Buffer.from(` \t${line} \t\n \n`),
  "with invisible characters": (line) => Buffer.from(`\u200b\n${line}\u00a0\n\u3000\u3164\n\u00a0# three\n`),
  "with Ctrl-Z": (line) => Buffer.from(`${line}\r\n\x1a`),
  "in UTF-16": (line) => utf16(`\uFEFF# one\r\n${line}\r\n`),
  "in big-endian UTF-16": (line) => utf16(`\uFEFF${line}\r\n`).swap16(),
};

describe.each(Object.entries(FORMS))("a file %s", (_, save) => {
  test("has exactly the password that was typed", () => {
    expect(passwordsIn(save("my pass#word voilà"))).toEqual([binaryFromText("my pass#word voilà")]);
  });

  test("has exactly the key that was typed", () => {
    const key = randomBytes(32).toString("base64url");
    expect(KeyRing.parse(save(`${key} # since May`))).toEqual(KeyRing.parse(key));
  });

  test("has exactly the user that was typed", () => {
    const read = (content: Buffer) => {
      const { users, errors } = parseAclFile(content, new Rights([]));
      return [...errors, ...users.map(String)];
    };
    const line = `user app on #${"a".repeat(64)} ~café`;
    expect(read(save(`${line} # the shop`))).toEqual(read(Buffer.from(line)));
  });
});

test("a password that is no UTF-8 keeps its bytes", () => {
  expect(passwordsIn(Buffer.from("p\xe4ss\xa0\n\xa0\n", "latin1"))).toEqual(["p\xe4ss"]);
});

test.each([
  ["only comments", Buffer.from("#s3cret\n \n"), /no password/],
  ["a comment behind a password", Buffer.from("\ns3cret # production\n"), /line 2 has a # after a space/],
  ["UTF-16 appended to UTF-8", Buffer.concat([Buffer.from("s3cret\n"), utf16("next\r\n")]), /UTF-8/],
  ["UTF-8 appended to UTF-16", Buffer.concat([utf16("\uFEFFs3cret\r\n"), Buffer.from("next\n")]), /encoding/],
  ["UTF-16 without a mark", utf16("s3cret\n"), /byte order mark/],
  ["a control character", Buffer.from("s3cret\n\x1b[Anext\n"), /line 2 .* UTF-8/],
  ["UTF-32", Buffer.from([0xff, 0xfe, 0, 0, 0x73, 0, 0, 0]), /encoding/],
])("a password file with %s is refused without showing its content", (_, content, cause) => {
  expect(() => passwordsIn(content)).toThrow(cause);
  expect(() => passwordsIn(content)).not.toThrow(/s3cret/);
});

test("keeps a zero byte within a line, which ACL SAVE writes for a binary key", () => {
  expect(credentialLines("user app ~a\0*\n")).toEqual([{ number: 1, text: "user app ~a\0*" }]);
});
