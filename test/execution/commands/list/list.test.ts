/** Redis' commands on lists: each request with its exact answer. */
import { describe, expect, it } from "vitest";
import { CallDriver, linesOf, played } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "elements are pushed and popped at both ends": `
    RPUSH l b c               = 2
    LPUSH l a z               = 4
    LRANGE l 0 -1             = ["z" "a" "b" "c"]
    LPOP l                    = "z"
    RPOP l                    = "c"
    LLEN l                    = 2
    LPOP l 5                  = ["a" "b"]
    LLEN l                    = 0
    LPOP l                    = nil
    LPOP l 2                  = nil
    LPUSHX l a                = 0
    RPUSH l a                 = 1
    RPUSHX l b                = 2
    LPUSHX l c d              = 4
    LPOP l 0                  = []
    LPOP l -1                 = ERR value is out of range, must be positive
    LPOP l x                  = ERR value is out of range, must be positive
    LPOP l 1 2                = ERR wrong number of arguments for 'lpop' command`,
  "a range counts from both ends": `
    RPUSH l a b c d e         = 5
    LRANGE l 1 2              = ["b" "c"]
    LRANGE l -2 -1            = ["d" "e"]
    LRANGE l -100 100         = ["a" "b" "c" "d" "e"]
    LRANGE l 3 1              = []
    LRANGE l 5 9              = []
    LRANGE l x 1              = not-an-integer
    LRANGE none 0 -1          = []
    LTRIM l 1 -2              = "OK"
    LRANGE l 0 -1             = ["b" "c" "d"]
    LTRIM l 5 9               = "OK"
    LLEN l                    = 0
    LTRIM none 0 1            = "OK"`,
  "elements have places": `
    RPUSH l a b c             = 3
    LINDEX l 0                = "a"
    LINDEX l -1               = "c"
    LINDEX l 3                = nil
    LINDEX l -4               = nil
    LINDEX none 0             = nil
    LSET l 1 B                = "OK"
    LSET l -1 C               = "OK"
    LSET l 3 x                = ERR index out of range
    LSET none 0 x             = no-such-key
    LINSERT l BEFORE B x      = 4
    LINSERT l after C y       = 5
    LINSERT l AFTER none z    = -1
    LINSERT none AFTER a z    = 0
    LINSERT l UPON a z        = ERR syntax error
    LRANGE l 0 -1             = ["a" "x" "B" "C" "y"]`,
  "LREM removes from either end": `
    RPUSH l a b a c a d a     = 7
    LREM l 1 a                = 1
    LREM l -2 a               = 2
    LRANGE l 0 -1             = ["b" "a" "c" "d"]
    LREM l 0 none             = 0
    RPUSH l b b               = 6
    LREM l 0 b                = 3
    LRANGE l 0 -1             = ["a" "c" "d"]
    LREM l 0 a                = 1
    LREM l 0 c                = 1
    LREM l 0 d                = 1
    LLEN l                    = 0`,
  "LPOS finds by rank, count and length": `
    RPUSH l a b c 1 2 3 c c   = 8
    LPOS l c                  = 2
    LPOS l x                  = nil
    LPOS l x COUNT 0          = []
    LPOS l c COUNT 0          = [2 6 7]
    LPOS l c COUNT 2          = [2 6]
    LPOS l c RANK 2           = 6
    LPOS l c RANK -1          = 7
    LPOS l c RANK -1 COUNT 2  = [7 6]
    LPOS l c RANK 4           = nil
    LPOS l c COUNT 0 MAXLEN 7 = [2 6]
    LPOS l c MAXLEN 2         = nil
    LPOS l c RANK -1 COUNT 0 MAXLEN 2 = [7 6]
    LPOS none c               = nil
    LPOS none c COUNT 1       = []
    LPOS l c RANK 0           = ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list
    LPOS l c COUNT -1         = ERR COUNT can't be negative
    LPOS l c MAXLEN -1        = ERR MAXLEN can't be negative
    LPOS l c RANK             = ERR syntax error`,
  "elements move between lists, and around in one": `
    RPUSH a 1 2 3             = 3
    LMOVE a b RIGHT LEFT      = "3"
    LMOVE a b left right      = "1"
    LRANGE b 0 -1             = ["3" "1"]
    RPOPLPUSH a b             = "2"
    LLEN a                    = 0
    LMOVE a b LEFT LEFT       = nil
    RPOPLPUSH b b             = "1"
    LRANGE b 0 -1             = ["1" "2" "3"]
    LMOVE b b LEFT UP         = ERR syntax error`,
  "LMPOP takes from the first list that has something": `
    RPUSH b 1 2 3             = 3
    LMPOP 2 a b LEFT          = ["b" ["1"]]
    LMPOP 2 a b RIGHT COUNT 5 = ["b" ["3" "2"]]
    LMPOP 2 a b RIGHT         = nil
    LMPOP 0 a LEFT            = ERR numkeys should be greater than 0
    LMPOP 1 a LEFT COUNT 0    = ERR count should be greater than 0
    LMPOP 1 a LEFT COUNT      = ERR syntax error
    LMPOP 3 a b LEFT          = ERR syntax error`,
};

describe("on lists", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });

  it("nothing is removed that is too large to be answered", () => {
    const shard = new CallDriver();
    const megabytes = "x".repeat(13 * 1024 * 1024);
    shard.callWith(["rpush", "l", megabytes]);
    shard.callWith(["rpush", "l", megabytes]);
    shard.callWith(["sadd", "s", megabytes]);
    shard.callWith(["sadd", "s", `${megabytes}y`]);
    for (const request of ["LPOP l 2", "LMPOP 1 l LEFT COUNT 2", "SPOP s 2"]) {
      expect(shard.told(request)).toBe("value-too-large");
    }
    expect([shard.told("LLEN l"), shard.told("SCARD s")]).toEqual(["2", "2"]);
    expect(shard.call("LPOP l 1")).toEqual([megabytes]);
  });

  it("a move onto a key of another kind is refused, and the source keeps its element", () => {
    const shard = new CallDriver();
    shard.set("s", "text");
    shard.call("RPUSH l a");
    expect(shard.told("LMOVE l s LEFT LEFT")).toBe("wrong-type");
    expect(shard.told("LRANGE l 0 -1")).toBe('["a"]');
  });
});
