/** Writes of every kind that a Redis client has, drawn over few keys so that they meet. Many are refused, or change nothing. */
import type { Random } from "../../src/foundation/base/random.ts";

/** A capital letter alone stands for what {@link fillIn} draws. */
const FORMS = `
  SET S M; SET S N; SET S M PX D; SET S M EX 1000; SET S M KEEPTTL; SET S M NX; SET K M XX; GETSET S M; GETDEL S; GETEX S PERSIST;
  GETEX S EX 500; APPEND S M; SETRANGE S C M; SETBIT S C 1; INCR S; INCRBY S N; DECR S; INCRBYFLOAT S F; MSET S M S M; MSETNX S M S M;
  BITFIELD S INCRBY u8 C 200; BITOP XOR S S S; PFADD P M M; PFMERGE P P;
  DEL K K; UNLINK K; EXPIRE K 1000; PEXPIRE K D; EXPIRE K -1; PERSIST K; RENAME K K; RENAMENX K K; COPY K K; COPY K K DB B REPLACE; MOVE K B;
  HSET H M M M N; HMSET H M N; HSETNX H M M; HDEL H M M; HINCRBY H M N; HINCRBYFLOAT H M F;
  LPUSH L M M M; RPUSH L M M; LPUSHX L M; RPUSHX L M; LPOP L; RPOP L C; LSET L 0 M; LINSERT L BEFORE M M; LREM L N M; LTRIM L 1 9;
  LMOVE L L LEFT RIGHT; RPOPLPUSH L L; LMPOP 2 L L RIGHT COUNT 2; BLPOP L L 0.01; BRPOP L 0.01; BLMOVE L L RIGHT RIGHT 0.01;
  BRPOPLPUSH L L 0.01; BLMPOP 0.01 2 L L LEFT COUNT 2; SORT L ALPHA STORE L;
  SADD T M M M; SADD T N N; SREM T M; SPOP T; SPOP T C; SMOVE T T M; SUNIONSTORE T T T; SINTERSTORE T T T; SDIFFSTORE T T T;
  ZADD Z F M N M; ZADD Z GT CH F M; ZINCRBY Z F M; ZREM Z M; ZPOPMIN Z; ZPOPMAX Z 2; ZMPOP 2 Z Z MAX COUNT 2; BZPOPMIN Z Z 0.01;
  BZPOPMAX Z 0.01; BZMPOP 0.01 1 Z MIN; ZREMRANGEBYRANK Z 0 0; ZREMRANGEBYSCORE Z N 3; ZRANGESTORE Z Z 0 3; ZUNIONSTORE Z 2 Z T;
  ZINTERSTORE Z 2 Z Z WEIGHTS F F; ZDIFFSTORE Z 2 Z Z; GEOADD G F F M; GEOSEARCHSTORE Z G FROMLONLAT 0 0 BYRADIUS 900 km STOREDIST;
  XADD X * M M; XADD X * M M; XADD X 1-* M M; XADD X 1-* M M; XADD X MAXLEN ~ 3 * M M; XADD X NOMKSTREAM MAXLEN 9 * M M; XDEL X I;
  XTRIM X MINID I; XGROUP CREATE X O 0 MKSTREAM; XGROUP CREATE X O 0 MKSTREAM; XGROUP DELCONSUMER X O O; XGROUP SETID X O I;
  XREADGROUP GROUP O O COUNT 2 STREAMS X X > >; XREADGROUP GROUP O O BLOCK 10 STREAMS X >; XREADGROUP GROUP O O NOACK COUNT 1 STREAMS X >;
  XREADGROUP GROUP O O STREAMS X 0; XACK X O I; XCLAIM X O O 0 I I; XCLAIM X O O D I FORCE LASTID I; XAUTOCLAIM X O O D 0 COUNT 2
`
  .split(";")
  .map((form) => form.trim().split(/\s+/));

/** Keys, by the first letter of their name. */
const KEYS = "SPHLTZGX";

const SCRIPT =
  "redis.call('sadd', KEYS[1], math.random(9), 'x'); redis.call('rpush', KEYS[2], redis.call('spop', KEYS[1]))";

export const DATABASES = [0, 1] as const;

/** One command, a script or a transaction. `tags`: hash tags, of which a command has one and a transaction several. */
export function drawCommands(random: Random, tags: readonly string[]): readonly (readonly string[])[] {
  const draw = (form = pick(random, FORMS)): string[] => {
    const tag = pick(random, tags);
    return form.map((word) => fillIn(random, word, tag));
  };
  const chance = random.nextBelow(1_000);
  if (chance < 50) return [["MULTI"], draw(), draw(), draw(), ["EXEC"]];
  if (chance < 70) return [draw(["EVAL", SCRIPT, "2", "T", "L"])];
  if (chance < 80) return [draw(["SELECT", "B"])];
  if (chance < 90) return [["RENAME", ...[0, 1].flatMap(() => draw(["K"]))]];
  if (chance === 90) return [["SWAPDB", "0", "1"]];
  return [chance === 91 ? ["FLUSHDB"] : draw()];
}

function fillIn(random: Random, word: string, tag: string): string {
  const key = (letter: string): string => `${letter}${random.nextBelow(2)}{${tag}}`;
  if (word.length === 1 && KEYS.includes(word)) return key(word);
  switch (word) {
    case "K":
      return key(pick(random, [...KEYS]));
    case "M":
      return `m${random.nextBelow(12)}`;
    case "N":
      return String(random.nextBelow(9) - 3);
    case "F":
      return String(random.nextBelow(90) / 7);
    case "C":
      return String(random.nextBelow(5));
    case "D":
      return String(1 + random.nextBelow(30));
    case "B":
      return String(pick(random, DATABASES));
    case "I":
      return `1-${random.nextBelow(6)}`;
    case "O":
      return `o${random.nextBelow(2)}`;
    default:
      return word;
  }
}

function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.nextBelow(items.length)] as Item;
}
