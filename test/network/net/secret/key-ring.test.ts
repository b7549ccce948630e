import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import { KeyRing } from "../../../../src/network/net/secret/key-ring.ts";

const key = (): string => randomBytes(32).toString("base64url");

describe("a secret", () => {
  it("is the same however it was saved", () => {
    const bytes = randomBytes(32);
    const forms = [
      bytes.toString("base64url"),
      `${bytes.toString("base64")}\n`,
      bytes.toString("hex").toUpperCase(),
      `\uFEFF# ours\r\n\r\n  ${bytes.toString("base64")}  # since March\r\n`,
    ];
    const ids = forms.map((text) => KeyRing.parse(text).current?.id);
    expect(new Set(ids).size).toBe(1);
    expect(ids[0]).toMatch(/^[\da-f]{16}$/);
  });

  it("uses its first key, and accepts all of them", () => {
    const [first, second] = [key(), key()];
    const ring = KeyRing.parse(`${first}\n${second}`);
    expect(ring.current?.id).toBe(KeyRing.parse(first).current?.id);
    expect(ring.find(KeyRing.parse(second).current?.id ?? "")?.gossip).toEqual(
      KeyRing.parse(second).current?.gossip,
    );
    expect(ring.opensPlain).toBe(false);
  });

  it("leads from no encryption to a key", () => {
    const steps = ["plain\nKEY", "KEY\nplain", "KEY"].map((text) =>
      KeyRing.parse(text.replace("KEY", key())),
    );
    expect(steps.map(({ current }) => current !== null)).toEqual([false, true, true]);
    expect(steps.map(({ opensPlain }) => opensPlain)).toEqual([true, true, false]);
  });

  it("has another key for each purpose", () => {
    const { current } = KeyRing.parse(key());
    const keys = [current?.gossip, current?.link, current?.backup].map((each) => each?.toString("hex"));
    expect(new Set([...keys, current?.password]).size).toBe(4);
  });

  it.each([
    ["", "at least one key"],
    ["plain", "at least one key"],
    ["# nothing", "at least one key"],
    [`${"A".repeat(43)}\nhunter2`, "line 2 "],
    ["A".repeat(42), "line 1 "],
    [Array.from({ length: 17 }, key).join("\n"), "at most 16"],
  ])("is refused without being shown: %j", (text, reason) => {
    const refusal = (): unknown => KeyRing.parse(text);
    expect(refusal).toThrow(reason);
    expect(refusal).not.toThrow(/hunter|AAA/);
  });
});
