import { expect, it } from "vitest";
import { NameLookups } from "../../../src/network/net/name-lookups.ts";
import type { NameDone } from "../../../src/network/transport/name-cache.ts";

it("names are looked up two at a time, each once for all who ask", () => {
  const asked = new Map<string, NameDone>();
  const lookups = new NameLookups((host, done) => void asked.set(host, done));
  const answers: string[] = [];
  const ask = (host: string): void =>
    lookups.lookUp(host, (error, [address]) => answers.push(`${host} ${error?.message ?? address}`));
  for (const host of ["a", "b", "a", "c", "d"]) ask(host);
  expect([...asked.keys()]).toEqual(["a", "b"]);
  asked.get("a")?.(null, ["10.0.0.1"]);
  expect([...asked.keys()]).toEqual(["a", "b", "c"]);
  asked.get("b")?.(new Error("no answer"), []);
  expect([...asked.keys()]).toEqual(["a", "b", "c", "d"]);
  expect(answers).toEqual(["a 10.0.0.1", "a 10.0.0.1", "b no answer"]);
});
