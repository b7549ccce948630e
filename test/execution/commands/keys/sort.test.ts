/** SORT: each request with its exact answer. */
import { describe, expect, it } from "vitest";
import { CallDriver, linesOf, played } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "numbers and texts": `
    RPUSH l 10 9 1.5 -2 +3    = 5
    SORT l                    = ["-2" "1.5" "+3" "9" "10"]
    SORT l DESC               = ["10" "9" "+3" "1.5" "-2"]
    SORT l LIMIT 1 2          = ["1.5" "+3"]
    SORT l ALPHA              = ["+3" "-2" "1.5" "10" "9"]
    SORT_RO l LIMIT 3 -1      = ["9" "10"]
    SORT none                 = []
    RPUSH l x                 = 6
    SORT l                    = ERR One or more scores can't be converted into double
    SORT l LIMIT 1            = ERR syntax error
    SORT l LIMIT a 1          = not-an-integer
    SORT_RO l STORE to        = ERR syntax error`,
  "a set into a list": `
    SADD s 3 1 2              = 3
    SORT s DESC STORE to      = 3
    LRANGE to 0 -1            = ["3" "2" "1"]
    SORT s BY nosort STORE to = 3
    LRANGE to 0 -1            = ["1" "2" "3"]
    SORT none STORE to        = 0
    LLEN to                   = 0`,
  "by the fields of hashes": `
    RPUSH l a b c             = 3
    HSET w_a n 3 t x          = 2
    HSET w_b n 1              = 1
    HSET w_c n 2 t y          = 2
    SORT l BY w_*->n          = ["b" "c" "a"]
    SORT l BY w_*->n GET # GET w_*->t = ["b" nil "c" "y" "a" "x"]
    SORT l BY nosort          = ["a" "b" "c"]
    SORT l BY nosort GET none = [nil nil nil]
    SORT l BY w_*->t ALPHA    = ["b" "a" "c"]`,
};

describe("SORT", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });

  it.each(["\0", "2\0", "2\0x"])("refuses the weight %j, as Redis 8.8 does", (weight) => {
    const shard = new CallDriver().upgrade();
    shard.call("RPUSH l a");
    shard.set("w:a", weight);
    for (const request of ["SORT_RO l BY w:*", "SORT l BY w:* STORE to"])
      expect(shard.told(request)).toBe("ERR One or more scores can't be converted into double");
  });

  it("by strings, which other keys have", () => {
    const shard = new CallDriver();
    shard.call("RPUSH l a b c");
    for (const [key, value] of [
      ["w:a", "2"],
      ["w:b", "3"],
      ["d:a", "A"],
      ["d:c", "C"],
    ])
      shard.set(key ?? "", value ?? "");
    expect(shard.told("SORT l BY w:* GET d:*")).toBe('["C" "A" nil]');
  });
});
