/** Redis' commands on sorted sets: each request with its exact answer. */
import { describe, expect, it } from "vitest";
import { Random } from "../../../../src/foundation/base/random.ts";
import { drained, restored } from "../../../storage/shard/shard-driver.ts";
import { CallDriver, linesOf, played } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "ZADD adds and moves, and tells what is new": `
    ZADD z 1 a 2 b 3 c        = 3
    ZADD z 1 a 5 b 3 d        = 1
    ZADD z CH 1 a 6 b 3 e     = 2
    ZADD z NX 9 a 9 f         = 1
    ZADD z XX 9 a 9 g         = 0
    ZADD z GT CH 5 a 12 b 1 h = 2
    ZADD z LT CH 5 a 15 b     = 1
    ZRANGE z 0 -1 WITHSCORES  = ["h" 1 "c" 3 "d" 3 "e" 3 "a" 5 "f" 9 "b" 12]
    ZADD none XX 1 a          = 0
    ZCARD none                = 0`,
  "ZADD with INCR tells the score, or nothing": `
    ZADD z INCR 5 a     = 5
    ZADD z NX INCR 5 a  = nil
    ZADD z XX INCR 5 b  = nil
    ZADD z GT INCR -5 a = nil
    ZADD z INCR 2.5 a   = 7.5
    ZINCRBY z inf a     = Infinity
    ZINCRBY z -inf a    = ERR resulting score is not a number (NaN)
    ZINCRBY z x a       = not-a-float
    ZSCORE z a          = Infinity
    ZADD z INCR 1 a 2 b = ERR INCR option supports a single increment-element pair`,
  "ZADD refuses what does not go together": `
    ZADD z NX XX 1 a   = ERR XX and NX options at the same time are not compatible
    ZADD z NX GT 1 a   = ERR GT, LT, and/or NX options at the same time are not compatible
    ZADD z LT GT 1 a   = ERR GT, LT, and/or NX options at the same time are not compatible
    ZADD z 1 a 2       = ERR syntax error
    ZADD z NX CH       = ERR syntax error
    ZADD z x a         = not-a-float
    ZADD z nan a       = not-a-float
    ZADD z 1 a 1e400 b = not-a-float
    ZADD z 1e-400 a    = not-a-float
    ZADD z "" a        = not-a-float
    ZCARD z            = 0`,
  "members are found by name": `
    ZADD z 1.5 a -3 b = 2
    ZSCORE z b        = -3
    ZSCORE z c        = nil
    ZSCORE none a     = nil
    ZMSCORE z a c b   = [1.5 nil -3]
    ZMSCORE none a    = [nil]
    ZREM z a c        = 1
    ZREM z b          = 1
    ZREM none b       = 0
    ZCARD z           = 0`,
  "ranks count from either end": `
    ZADD z 1 a 2 b 2 c 7 d = 4
    ZRANK z c              = 2
    ZREVRANK z c           = 1
    ZRANK z c WITHSCORE    = [2 2]
    ZREVRANK z a WITHSCORE = [3 1]
    ZRANK z x WITHSCORE    = nil
    ZRANK none x           = nil
    ZRANK z c SCORES       = ERR syntax error
    ZRANK z c WITHSCORE x  = ERR wrong number of arguments for 'zrank' command`,
  "ranges go by ranks": `
    ZADD z 1 a 2 b 3 c 4 d     = 4
    ZRANGE z 0 1               = ["a" "b"]
    ZRANGE z -2 -1 WITHSCORES  = ["c" 3 "d" 4]
    ZRANGE z 0 1 REV           = ["d" "c"]
    ZREVRANGE z 0 1 WITHSCORES = ["d" 4 "c" 3]
    ZRANGE z 3 1               = []
    ZRANGE z 2 100             = ["c" "d"]
    ZRANGE none 0 1            = []
    ZRANGE z a 1               = not-an-integer
    ZRANGE z 0 -1 LIMIT 1 2    = ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX
    ZRANGE z 0 -1 FOO          = ERR syntax error`,
  "ranges go by scores": `
    ZADD z 1 a 2 b 2 c 3 d                      = 4
    ZCOUNT z 2 3                                = 3
    ZCOUNT z (1 (3                              = 2
    ZCOUNT z -inf +inf                          = 4
    ZCOUNT z 3 1                                = 0
    ZCOUNT z x 1                                = ERR min or max is not a float
    ZRANGEBYSCORE z (1 3                        = ["b" "c" "d"]
    ZRANGEBYSCORE z -inf 2 WITHSCORES LIMIT 1 5 = ["b" 2 "c" 2]
    ZREVRANGEBYSCORE z 3 (1                     = ["d" "c" "b"]
    ZREVRANGEBYSCORE z +inf -inf LIMIT 1 2      = ["c" "b"]
    ZRANGE z 2 +inf BYSCORE LIMIT 1 1           = ["c"]
    ZRANGE z 2 1 BYSCORE REV WITHSCORES         = ["c" 2 "b" 2 "a" 1]
    ZRANGEBYSCORE z -inf +inf LIMIT -1 2        = []
    ZRANGEBYSCORE z -inf +inf LIMIT 1 0         = []
    ZRANGEBYSCORE z -inf +inf REV               = ERR syntax error`,
  "ranges go by names where scores are equal": `
    ZADD z 0 a 0 aa 0 b 0 c       = 4
    ZLEXCOUNT z - +               = 4
    ZLEXCOUNT z (a [b             = 2
    ZLEXCOUNT z + -               = 0
    ZLEXCOUNT z a b               = ERR min or max not valid string range item
    ZRANGEBYLEX z [aa +           = ["aa" "b" "c"]
    ZRANGEBYLEX z - (b LIMIT 1 5  = ["aa"]
    ZREVRANGEBYLEX z (c -         = ["b" "aa" "a"]
    ZRANGE z + [b BYLEX REV       = ["c" "b"]
    ZRANGE z - + BYLEX WITHSCORES = ERR syntax error, WITHSCORES not supported in combination with BYLEX
    ZADD m 1 a 2 b 3 c 4 d        = 4
    ZRANGE m [b [c BYLEX          = ["b" "c"]
    ZLEXCOUNT m (b +              = 2`,
  "ranges are stored and removed": `
    ZADD z 1 a 2 b 3 c 4 d 5 e   = 5
    ZRANGESTORE to z 1 2         = 2
    ZRANGE to 0 -1 WITHSCORES    = ["b" 2 "c" 3]
    ZRANGESTORE to z 9 0 BYSCORE = 0
    ZCARD to                     = 0
    ZREMRANGEBYRANK z 0 0        = 1
    ZREMRANGEBYSCORE z (4 +inf   = 1
    ZREMRANGEBYLEX z - [b        = 1
    ZREMRANGEBYRANK z 5 9        = 0
    ZRANGE z 0 -1                = ["c" "d"]`,
  "the first and the last members are taken": `
    ZADD z 1 a 2 b 3 c 4 d 5 e 6 f = 6
    ZPOPMIN z                      = ["a" 1]
    ZPOPMAX z 2                    = ["f" 6 "e" 5]
    ZPOPMIN z 0                    = []
    ZPOPMIN z -1                   = ERR value is out of range, must be positive
    ZPOPMIN none                   = []
    ZMPOP 2 none z MAX             = ["z" [["d" 4]]]
    ZMPOP 2 none z MIN COUNT 9     = ["z" [["b" 2] ["c" 3]]]
    ZMPOP 1 none MIN               = nil
    ZMPOP 0 z MIN                  = ERR numkeys should be greater than 0
    ZMPOP 1 z FIRST                = ERR syntax error
    ZMPOP 1 z MIN COUNT 0          = ERR count should be greater than 0
    ZCARD z                        = 0`,
  "sets are combined, with their scores": `
    ZADD a 1 x 2 y 3 z                           = 3
    ZADD b 10 y 20 z 30 w                        = 3
    SADD s y q                                   = 2
    ZUNION 2 a b WITHSCORES                      = ["x" 1 "y" 12 "z" 23 "w" 30]
    ZUNION 3 a b s WEIGHTS 2 1 100 AGGREGATE MAX WITHSCORES = ["x" 2 "z" 20 "w" 30 "q" 100 "y" 100]
    ZINTER 2 a b WITHSCORES                      = ["y" 12 "z" 23]
    ZINTER 2 a b WEIGHTS 1 0.5 AGGREGATE min WITHSCORES = ["y" 2 "z" 3]
    ZINTER 2 a none                              = []
    ZDIFF 2 a s WITHSCORES                       = ["x" 1 "z" 3]
    ZINTERCARD 2 a b                             = 2
    ZINTERCARD 2 a b LIMIT 1                     = 1
    ZUNIONSTORE to 2 a b                         = 4
    ZINTERSTORE to 2 a s                         = 1
    ZRANGE to 0 -1 WITHSCORES                    = ["y" 3]
    ZDIFFSTORE to 2 a a                          = 0
    ZCARD to                                     = 0
    ZUNION 0 a                                   = ERR at least 1 input key is needed for 'zunion' command
    ZUNION 3 a b                                 = ERR syntax error
    ZUNION 2 a b WEIGHTS 1                       = ERR syntax error
    ZUNION 2 a b WEIGHTS 1 x                     = ERR weight value is not a float
    ZDIFF 2 a b WEIGHTS 1 2                      = ERR syntax error
    ZINTERCARD 2 a b LIMIT -1                    = ERR LIMIT can't be negative`,
  "infinities that cancel each other out count as zero": `
    ZADD a inf m 0 k                = 2
    ZADD b -inf m 5 k               = 2
    ZUNION 2 a b WITHSCORES         = ["m" 0 "k" 5]
    ZUNION 1 a WEIGHTS 0 WITHSCORES = ["k" 0 "m" 0]`,
  "some members are drawn, or met in steps": `
    ZADD z 1.5 a               = 1
    ZRANDMEMBER z              = "a"
    ZRANDMEMBER z 5 WITHSCORES = ["a" 1.5]
    ZRANDMEMBER z -2           = ["a" "a"]
    ZRANDMEMBER none           = nil
    ZRANDMEMBER none 5         = []
    ZRANDMEMBER z 1 SCORES     = ERR syntax error
    ZSCAN z 0                  = ["0" ["a" "1.5"]]
    ZSCAN z 0 MATCH b*         = ["0" []]
    ZSCAN none 0               = ["0" []]`,
  "SORT takes them by their names, or as they are": `
    ZADD z 3 1 1 20 2 3             = 3
    SORT z                          = ["1" "3" "20"]
    SORT z BY nosort                = ["20" "3" "1"]
    SORT z BY nosort DESC LIMIT 0 2 = ["1" "3"]`,
};

/** A shard whose sorted set `z` has `members` members. */
function filled(members: number): CallDriver {
  const shard = new CallDriver();
  for (let at = 0; at < members; at += 100) {
    const pairs = Array.from({ length: 100 }, (_, more) => [`${(at + more) % 777}`, `member:${at + more}`]);
    shard.callWith(["zadd", "z", ...pairs.flat()]);
  }
  return shard;
}

describe("on sorted sets", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });

  it("commands refuse other values, and keep what is there", () => {
    const shard = new CallDriver();
    shard.call("HSET h a 1");
    shard.call("ZADD z 1 a");
    const refused = [
      "ZADD h 1 a",
      "ZSCORE h a",
      "ZRANGE h 0 1",
      "ZPOPMIN h",
      "ZUNIONSTORE z 2 z h",
      "HGET z a",
    ];
    expect(refused.map((line) => shard.told(line))).toEqual(refused.map(() => "wrong-type"));
    expect(shard.told("ZRANGE z 0 -1")).toBe('["a"]');
  });

  it("a scan meets every member of a large set once, while others come and go and scores change", () => {
    const shard = filled(3_000);
    const met = new Map<string, number>();
    let cursor = "0";
    do {
      const [next, found] = shard.call(`ZSCAN z ${cursor} COUNT 50`) as [string, string[]];
      for (let at = 0; at < found.length; at += 2)
        met.set(found[at] ?? "", (met.get(found[at] ?? "") ?? 0) + 1);
      shard.call(`ZINCRBY z 1000 member:${met.size}`);
      shard.call(`ZADD z 5 other:${cursor}`);
      cursor = next;
    } while (cursor !== "0");
    const stayed = [...met].filter(([name]) => name.startsWith("member:"));
    expect(stayed).toHaveLength(3_000);
    expect(stayed.every(([, times]) => times === 1)).toBe(true);
  });

  it("replicas draw the same members, none twice", () => {
    const [one, other] = [filled(500), filled(500)];
    const drawn = [10, 400].map((count) => one.call(`ZRANDMEMBER z ${count}`) as string[]);
    expect(drawn.map((names) => new Set(names).size)).toEqual([10, 400]);
    expect(one.told("ZPOPMAX z 5")).toBe(other.told("ZPOPMAX z 5"));
    expect(one.machine.digest()).toBe(other.machine.digest());
  });

  it("a snapshot is the moment it began, while members come, move and go", () => {
    const shard = filled(20_000);
    shard.call("ZADD small 1 a 2 b");
    const before = restored(drained(shard.machine.beginSnapshot()));
    const source = shard.machine.beginSnapshot();
    const random = new Random(3, 1);
    const chunks = [];
    for (let chunk = source.next(20_000); chunk !== null; chunk = source.next(20_000)) {
      chunks.push(chunk);
      shard.call(`ZADD z ${random.nextBelow(900)} member:${random.nextBelow(30_000)}`);
      shard.call("ZPOPMIN z 3");
      shard.call("ZINCRBY small 5 a");
    }
    const taken = restored(chunks);
    expect(chunks.length).toBeGreaterThan(6);
    expect(taken.digest()).toBe(before.digest());
    expect(taken.accountedBytes).toBe(before.accountedBytes);
    expect(taken.digest()).not.toBe(shard.machine.digest());
  });

  it("a replica made of a snapshot goes on exactly as the others", () => {
    const shard = filled(5_000);
    // As many entries and sessions, so that both go on alike. The snapshot replaces everything.
    const twin = filled(5_000);
    twin.run({ type: "clear" });
    shard.call("ZADD z 1 last");
    const sink = twin.machine.beginRestore();
    for (const chunk of drained(shard.machine.beginSnapshot())) sink.write(chunk);
    sink.finish();
    for (const line of [
      "ZPOPMAX z 100",
      "ZADD z 7 new 8 member:3",
      "ZRANGE z 0 -1 WITHSCORES",
      "ZSCAN z 0 COUNT 70",
    ])
      expect(twin.told(line)).toBe(shard.told(line));
    expect(twin.machine.digest()).toBe(shard.machine.digest());
    expect(twin.machine.accountedBytes).toBe(shard.machine.accountedBytes);
  });
});
