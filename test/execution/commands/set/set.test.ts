/** Redis' commands on sets: each request with its exact answer. */
// @tier full-compute
import { describe, expect, it } from "vitest";
import { CallDriver, linesOf, played } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "a member is there once": `
    SADD s a b a              = 2
    SADD s b                  = 0
    SCARD s                   = 2
    SISMEMBER s a             = 1
    SISMEMBER s c             = 0
    SMISMEMBER s a c b        = [1 0 1]
    SMISMEMBER none a         = [0]
    SMEMBERS s                = ["a" "b"]
    SREM s a x                = 1
    SREM s b                  = 1
    SCARD s                   = 0
    SMEMBERS s                = []`,
  "sets are combined": `
    SADD a 1 2 3 4            = 4
    SADD b 3 4 5              = 3
    SADD c 4 1                = 2
    SINTER a b                = ["3" "4"]
    SINTER a b c              = ["4"]
    SINTER a none             = []
    SUNION a b                = ["1" "2" "3" "4" "5"]
    SUNION none b             = ["3" "4" "5"]
    SDIFF a b                 = ["1" "2"]
    SDIFF a b c               = ["2"]
    SDIFF none a              = []
    SINTERCARD 2 a b          = 2
    SINTERCARD 2 a b LIMIT 1  = 1
    SINTERCARD 2 a b LIMIT 0  = 2
    SINTERCARD 0 a            = ERR numkeys should be greater than 0
    SINTERCARD 3 a b          = ERR Number of keys can't be greater than number of args
    SINTERCARD 1 a LIMIT -1   = ERR LIMIT can't be negative
    SINTERCARD 1 a b          = ERR syntax error`,
  "a combination is stored over whatever is there": `
    SADD a 1 2                = 2
    SADD b 2 3                = 2
    HSET to f v               = 1
    SINTERSTORE to a b        = 1
    SMEMBERS to               = ["2"]
    SUNIONSTORE a a b         = 3
    SDIFFSTORE to a b         = 1
    SMEMBERS to               = ["1"]
    SINTERSTORE to a none     = 0
    SCARD to                  = 0`,
  "SMOVE takes a member along": `
    SADD a 1 2                = 2
    SMOVE a b 1               = 1
    SMOVE a b 1               = 0
    SMOVE none b 1            = 0
    SMOVE a a 2               = 1
    SMOVE a b 2               = 1
    SCARD a                   = 0
    SMEMBERS b                = ["1" "2"]`,
  "SPOP and SRANDMEMBER draw": `
    SADD s a                  = 1
    SRANDMEMBER s             = "a"
    SRANDMEMBER s 3           = ["a"]
    SRANDMEMBER s -3          = ["a" "a" "a"]
    SRANDMEMBER none          = nil
    SRANDMEMBER none 2        = []
    SPOP s 0                  = []
    SPOP s                    = "a"
    SPOP s                    = nil
    SPOP s 2                  = []
    SPOP s -1                 = ERR value is out of range, must be positive
    SPOP s 1 2                = ERR syntax error`,
  "SSCAN tells a small set at once": `
    SADD s a ab b             = 3
    SSCAN s 0                 = ["0" ["a" "ab" "b"]]
    SSCAN s 0 MATCH a* COUNT 1 = ["0" ["a" "ab"]]`,
};

describe("on sets", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });

  it("no command goes through more than a million members", () => {
    const shard = new CallDriver();
    for (let at = 0; at < 11; at++) {
      const members = Array.from({ length: 100_000 }, (_, more) => String(at * 100_000 + more));
      shard.callWith(["sadd", at < 6 ? "a" : "b", ...members]);
      shard.callWith(["rpush", "l", ...members]);
    }
    const refused = ["SUNION a b", "SUNIONSTORE c a b", "LRANGE l 0 -1", "SORT l", "LPOP l 1000001"];
    const told = refused.map((line) => shard.told(line).replace(/:.*/, ""));
    expect(new Set(told)).toEqual(new Set(["ERR one command takes up to 1000000 members at once"]));
    expect(shard.told("SDIFFSTORE c a b")).toBe("600000");
    expect(shard.told("LPOP l")).toBe('"0"');
  });

  it("replicas draw the same members, each time others", () => {
    const [one, other] = [new CallDriver(), new CallDriver()];
    const members = Array.from({ length: 1_000 }, (_, member) => `member:${member}`);
    const popped = [one, other].map((shard) => {
      shard.callWith(["sadd", "s", ...members]);
      return [
        shard.told("SPOP s"),
        shard.told("SPOP s 40"),
        shard.told("SPOP s 700"),
        shard.told("SPOP s 2"),
      ];
    });
    expect(popped[0]).toEqual(popped[1]);
    expect(new Set(popped[0]?.join(" ").match(/member:\d+/g)).size).toBe(743);
    expect(one.machine.digest()).toBe(other.machine.digest());
    expect(new Set(Array.from({ length: 20 }, () => one.told("SRANDMEMBER s"))).size).toBeGreaterThan(5);
  });
});
