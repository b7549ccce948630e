/** Redis' commands on hashes: each request with its exact answer. */
import { describe, expect, it } from "vitest";
import { CallDriver, linesOf, played } from "../call-driver.ts";

const WRONG_TYPE = "wrong-type";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "HSET adds and overwrites, and tells what is new": `
    HSET h a 1 b 2            = 2
    HSET h b 3 c 4            = 1
    HGETALL h                 = ["a" "1" "b" "3" "c" "4"]
    HLEN h                    = 3
    HMSET h d 5               = "OK"
    HSET h a                  = ERR wrong number of arguments for 'hset' command
    HSET h a 1 b              = ERR wrong number of arguments for 'hset' command
    hmset h a 1 b             = ERR wrong number of arguments for 'hmset' command`,
  "fields are read one by one and together": `
    HSET h a 1 b ""           = 2
    HGET h a                  = "1"
    HGET h b                  = ""
    HGET h c                  = nil
    HGET none a               = nil
    HMGET h a c b             = ["1" nil ""]
    HMGET none a b            = [nil nil]
    HEXISTS h b               = 1
    HEXISTS h c               = 0
    HSTRLEN h a               = 1
    HSTRLEN h c               = 0
    HKEYS h                   = ["a" "b"]
    HVALS h                   = ["1" ""]
    HKEYS none                = []
    HGETALL none              = []
    HLEN none                 = 0`,
  "HSETNX keeps what is there": `
    HSETNX h a 1              = 1
    HSETNX h a 2              = 0
    HGET h a                  = "1"`,
  "a hash disappears with its last field": `
    HSET h a 1 b 2            = 2
    HDEL h a x a              = 1
    HDEL h b                  = 1
    HDEL h b                  = 0
    HLEN h                    = 0`,
  "HINCRBY counts whole numbers of 64 bits": `
    HINCRBY h n 5             = 5
    HINCRBY h n -7            = -2
    HSET h big 9223372036854775806 text abc float 1.5 = 3
    HINCRBY h big 1           = 9223372036854775807
    HINCRBY h big 1           = increment-overflow
    HINCRBY h text 1          = ERR hash value is not an integer
    HINCRBY h float 1         = ERR hash value is not an integer
    HINCRBY h n 1.5           = not-an-integer
    HGET h n                  = "-2"`,
  "HINCRBYFLOAT counts decimals": `
    HINCRBYFLOAT h n 0.1      = "0.1"
    HINCRBYFLOAT h n 0.2      = "0.3"
    HINCRBYFLOAT h n -3.0e2   = "-299.7"
    HINCRBYFLOAT h n x        = not-a-float
    HINCRBYFLOAT h n inf      = ERR value is NaN or Infinity
    HSET h text abc           = 1
    HINCRBYFLOAT h text 1     = ERR hash value is not a float`,
  "HRANDFIELD draws with and without repetition": `
    HSET h a 1                = 1
    HRANDFIELD h              = "a"
    HRANDFIELD none           = nil
    HRANDFIELD none 3         = []
    HRANDFIELD h 3            = ["a"]
    HRANDFIELD h -3           = ["a" "a" "a"]
    HRANDFIELD h 0            = []
    HRANDFIELD h -2 WITHVALUES = ["a" "1" "a" "1"]
    HRANDFIELD h x            = not-an-integer
    HRANDFIELD h 1 VALUES     = ERR syntax error
    HRANDFIELD h 1 WITHVALUES 1 = ERR syntax error
    HRANDFIELD h -9223372036854770000 WITHVALUES = ERR value is out of range
    HRANDFIELD h -9223372036854775808 = ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807`,
  "HSCAN tells a small hash at once": `
    HSET h a 1 b 2            = 2
    HSCAN h 0                 = ["0" ["a" "1" "b" "2"]]
    HSCAN h 0 MATCH b* COUNT 5 = ["0" ["b" "2"]]
    HSCAN none 0              = ["0" []]
    HSCAN h x                 = ERR invalid cursor
    HSCAN h 0 COUNT 0         = ERR syntax error
    HSCAN h 0 COUNT x         = not-an-integer
    HSCAN h 0 MATCH           = ERR syntax error
    HSCAN h 0 TYPE hash       = ERR syntax error`,
};

describe("on hashes", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });

  it("commands refuse a string, and commands on strings refuse a hash", () => {
    const shard = new CallDriver();
    shard.set("s", "text");
    shard.call("HSET h a 1");
    const onString = [
      "HSET s a 1",
      "HDEL s a",
      "HGET s a",
      "HMGET s a",
      "HLEN s",
      "HINCRBY s a 1",
      "HSCAN s 0",
    ];
    expect(onString.map((line) => shard.told(line))).toEqual(onString.map(() => WRONG_TYPE));
    expect(shard.get("s")).toBe("text");
  });
});

it("a hash of 16 fields keeps their order, however long their values are", () => {
  const shard = new CallDriver();
  const fields = Array.from({ length: 16 }, (_, at) => `field${at}`);
  for (const [at, field] of fields.entries()) shard.callWith(["hset", "h", field, "v".repeat(at * 40)]);
  shard.callWith(["hset", "h", "field3", "other"]);
  expect(shard.call("HKEYS h")).toEqual(fields);
});
