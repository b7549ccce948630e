import { describe, expect, it } from "vitest";
import { Random } from "../../src/foundation/base/random.ts";
import { Contents } from "./contents.ts";

describe.each(["string", "hash", "zset"])("the drill's check of a %s", (type) => {
  function written(mayEvict) {
    const contents = new Contents(new Random(1, 1), mayEvict);
    let key = contents.add();
    while (key.type !== type || key.members < 2) key = contents.add();
    Object.assign(key, { sent: 4, acknowledged: 2, uncertain: [3] });
    const stored = (version) =>
      contents
        .writeRequest(key, version)
        .slice(2)
        .filter((_, at) => at % 2 === (type === "hash" ? 1 : 0))
        .map((part) => Buffer.from(part));
    return { stored, check: (reply) => contents.check(key, "whole", reply) };
  }

  it("accepts only the acknowledged version and uncertain ones", () => {
    const { stored, check } = written(false);
    expect([check(stored(2)), check(stored(3))]).toEqual([null, null]);
    expect(check(stored(1))).toMatch("has version 1 instead of version 2");
    expect(check(stored(4))).toMatch("has version 4 instead of version 2");
    expect(check(null)).toMatch("is lost");
    const damaged = stored(2);
    damaged.at(-1)[damaged.at(-1).length - 1] ^= 1;
    expect(check(damaged)).toMatch("never written");
  });

  it("lets a cache evict the key, but not bring it back", () => {
    const { stored, check } = written(true);
    expect(check(null)).toBeNull();
    expect(check(stored(2))).toMatch("instead of no value");
  });
});
