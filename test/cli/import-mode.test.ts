import { expect, it } from "vitest";
import { sourceEndpoint } from "../../cli/import/endpoints.ts";
import { filterOf, modeOf } from "../../cli/import/import-mode.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";

const modeOfLine = async (line: string) =>
  modeOf((await readCommandLine(`import ${line}`.trim().split(" "))).given);

it.each([
  ["", "needs an RDB file or a redis:// URL"],
  ["dump.rdb --follow", "--follow needs a redis:// URL"],
  ["dump.rdb --finish", "--finish needs a redis:// URL"],
  ["--finish --verify", "--verify needs a redis:// URL"],
  ["redis://a --follow --merge", "--merge cannot be combined with --follow"],
  ["redis://a --follow --verify", "--verify cannot be combined with --follow"],
  ["redis://a --resync --merge", "--resync cannot be combined with --merge"],
  ["redis://a --follow --scan", "--scan cannot be combined with --follow"],
  ["dump.rdb --scan", "--scan needs a redis:// URL"],
  ["--finish --db 1", "--db needs a redis:// URL"],
  ["dump.rdb --existing skip", "--existing needs --merge"],
  ["dump.rdb --merge --existing both", "neither skip nor overwrite"],
])("crema import %s is refused", async (line, reason) => {
  await expect(modeOfLine(line)).rejects.toThrow(reason);
});

it("the source's password comes from its URL or the environment", () => {
  const environment = { CREMA_SOURCE_PASSWORD: "other" };
  expect(sourceEndpoint("redis://me:p%40ss@[::1]", {}, environment)).toMatchObject({
    host: "::1",
    port: 6379,
    user: "me",
    password: "p@ss",
    trust: null,
  });
  expect(sourceEndpoint("rediss://a:1", {}, environment)).toMatchObject({
    user: null,
    password: "other",
    trust: { ca: null },
  });
});

it.each(["http://:secret@a", "redis://:secret@a/3", "redis://:secret@a:x"])(
  "%s is refused without showing its password",
  (url) => {
    expect(() => sourceEndpoint(url, {}, {})).toThrow(/^(?!.*secret).*URL/);
  },
);

it("certificate flags are refused for a source without TLS", () => {
  expect(() => sourceEndpoint("redis://a", { "source-ca": "ca.pem" }, {})).toThrow("rediss://");
});

it.each(["16", "1,", "-1", "a"])("--db %s is refused", (db) => {
  expect(() => filterOf({ db })).toThrow("numbers from 0 to 15");
});
