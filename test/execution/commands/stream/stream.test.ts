/**
 * Redis' commands on streams: what depends on the time, each request with its exact answer. Everything else is in
 * `test/servers/redis/redis-transcript.txt`.
 */
import { describe, expect, it } from "vitest";
import type { Reply } from "../../../../src/storage/shard/reply.ts";
import { CallDriver, linesOf } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. `+ n`: so many milliseconds pass. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "an id that the server makes is the time, and greater than all before": `
    XADD s * a 1                = "1000-0"
    XADD s * a 2                = "1000-1"
    + 5
    XADD s * a 3                = "1005-0"
    XADD s 2000-7 a 4           = "2000-7"
    XADD s * a 5                = "2000-8"
    XADD s 2000-18446744073709551615 a 6 = "2000-18446744073709551615"
    XADD s * a 7                = "2001-0"
    XADD s 2001-* a 8           = "2001-1"
    XLEN s                      = 8`,
  "pending entries grow older until they are delivered again": `
    XADD s 1 a 1                = "1-0"
    XADD s 2 a 2                = "2-0"
    XGROUP CREATE s g 0         = "OK"
    XREADGROUP GROUP g one COUNT 1 STREAMS s > = ["s" [["1-0" ["a" "1"]]]]
    + 30
    XREADGROUP GROUP g two STREAMS s > = ["s" [["2-0" ["a" "2"]]]]
    + 10
    XPENDING s g - + 10         = [["1-0" "one" 40 1] ["2-0" "two" 10 1]]
    XPENDING s g IDLE 11 - + 10 = [["1-0" "one" 40 1]]
    XPENDING s g - + 10 two     = [["2-0" "two" 10 1]]
    XREADGROUP GROUP g one STREAMS s 0 = ["s" [["1-0" ["a" "1"]]]]
    XPENDING s g - + 10         = [["1-0" "one" 0 2] ["2-0" "two" 10 1]]`,
  "only what is idle for long enough changes hands": `
    XADD s 1 a 1                = "1-0"
    XADD s 2 a 2                = "2-0"
    XGROUP CREATE s g 0         = "OK"
    XREADGROUP GROUP g one COUNT 1 STREAMS s > = ["s" [["1-0" ["a" "1"]]]]
    + 30
    XREADGROUP GROUP g one STREAMS s > = ["s" [["2-0" ["a" "2"]]]]
    XCLAIM s g two 30 1 2       = [["1-0" ["a" "1"]]]
    XCLAIM s g two 0 2 IDLE 25 JUSTID = ["2-0"]
    XPENDING s g - + 10         = [["1-0" "two" 0 2] ["2-0" "two" 25 1]]
    XCLAIM s g two 0 2 TIME 1020 RETRYCOUNT 9 = [["2-0" ["a" "2"]]]
    XCLAIM s g two 0 1 TIME 99999 JUSTID = ["1-0"]
    XPENDING s g - + 10         = [["1-0" "two" 0 2] ["2-0" "two" 10 9]]
    XAUTOCLAIM s g one 10 -     = ["0-0" [["2-0" ["a" "2"]]] []]
    XPENDING s g                = [2 "1-0" "2-0" [["one" "1"] ["two" "1"]]]`,
  "consumers are idle since they asked, and inactive since they got something": `
    XGROUP CREATE s g $ MKSTREAM = "OK"
    XGROUP CREATECONSUMER s g one = 1
    + 5
    XREADGROUP GROUP g two STREAMS s > = nil
    XADD s 1 a 1                = "1-0"
    XREADGROUP GROUP g one STREAMS s > = ["s" [["1-0" ["a" "1"]]]]
    + 7
    XREADGROUP GROUP g one STREAMS s > = nil
    XINFO CONSUMERS s g         = [["name" "one" "pending" 1 "idle" 0 "inactive" 7] ["name" "two" "pending" 0 "idle" 7 "inactive" -1]]
    XINFO STREAM s FULL         = ["length" 1 "radix-tree-keys" 1 "radix-tree-nodes" 2 "last-generated-id" "1-0" "max-deleted-entry-id" "0-0" "entries-added" 1 "recorded-first-entry-id" "1-0" "entries" [["1-0" ["a" "1"]]] "groups" [["name" "g" "last-delivered-id" "1-0" "entries-read" 1 "lag" 0 "pel-count" 1 "pending" [["1-0" "one" 1005 1]] "consumers" [["name" "one" "seen-time" 1012 "active-time" 1005 "pel-count" 1 "pending" [["1-0" 1005 1]]] ["name" "two" "seen-time" 1005 "active-time" -1 "pel-count" 0 "pending" []]]]]]`,
};

describe("on streams", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    const shard = new CallDriver();
    for (const line of linesOf(transcript)) {
      if (line.startsWith("+ ")) {
        shard.nowMs += Number(line.slice(2));
        continue;
      }
      const [request = ""] = line.split(" = ");
      expect(`${request} = ${shard.told(request)}`).toBe(line);
    }
  });

  it("approximate trimming removes whole pages of a hundred entries, and 10,000 entries at once", () => {
    const shard = new CallDriver();
    for (let id = 1; id <= 12_050; id++) shard.call(`XADD s ${id} a 1`);
    expect(shard.told("XTRIM s MAXLEN ~ 12000")).toBe("0");
    expect(shard.told("XTRIM s MINID ~ 251 LIMIT 150")).toBe("100");
    expect(shard.told("XTRIM s MINID ~ 251")).toBe("100");
    expect(shard.told("XTRIM s MAXLEN ~ 10")).toBe("10000");
    expect(shard.told("XTRIM s MAXLEN 10")).toBe("1840");
    expect(shard.told("XRANGE s - + COUNT 1")).toBe('[["12041-0" ["a" "1"]]]');
  });

  it("a page has so many entries, and so many bytes, of all streams together", () => {
    const shard = new CallDriver();
    const sizes = (reply: Reply): readonly number[] =>
      (reply as Reply[]).filter((_, at) => at % 2 === 1).map((entries) => (entries as Reply[]).length);
    for (let id = 1; id <= 10_001; id++) shard.call(`XADD many ${id} a 1`);
    for (let id = 1; id <= 4; id++) shard.callWith(["XADD", "large", String(id), "a", "x".repeat(3_000_000)]);
    expect(sizes(shard.call("XREAD STREAMS many large 0 0"))).toEqual([10_000]);
    expect(sizes(shard.call("XREAD STREAMS large many 0 0"))).toEqual([2, 9_998]);
    shard.call("XGROUP CREATE large g 0");
    expect(sizes(shard.call("XREADGROUP GROUP g c STREAMS large >"))).toEqual([2]);
    expect(sizes(shard.call("XREADGROUP GROUP g c STREAMS large >"))).toEqual([2]);
    expect(sizes(shard.call("XREADGROUP GROUP g c STREAMS large 0"))).toEqual([2]);
    expect(shard.told("XREADGROUP GROUP g c STREAMS large >")).toBe("nil");
  });

  it("commands refuse a string, and commands on strings refuse a stream", () => {
    const shard = new CallDriver();
    shard.set("s", "text");
    shard.call("XADD x 1 a 1");
    const onString = [
      "XADD s 1 a 1",
      "XLEN s",
      "XRANGE s - +",
      "XDEL s 1",
      "XREAD STREAMS x s 0 0",
      "XACK s g 1",
    ];
    expect(onString.map((line) => shard.told(line))).toEqual(onString.map(() => "wrong-type"));
    expect(shard.get("s")).toBe("text");
  });
});
