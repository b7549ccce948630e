/** All calls, by the kind of their values. `call-table.ts` finds them by name. */
export { BITCOUNT, BITPOS } from "./bitmap/bitcount.ts";
export { BITFIELD, BITFIELD_RO } from "./bitmap/bitfield.ts";
export { BITOP } from "./bitmap/bitop.ts";
export { COPY } from "./keys/copy.ts";
export { DUMP } from "./keys/dump.ts";
export { GEOADD, GEODIST, GEOHASH, GEOPOS } from "./geo/members.ts";
export {
  GEORADIUS,
  GEORADIUS_RO,
  GEORADIUSBYMEMBER,
  GEORADIUSBYMEMBER_RO,
  GEOSEARCH,
  GEOSEARCHSTORE,
} from "./geo/search.ts";
export { HDEL, HEXISTS, HGET, HMGET, HMSET, HSET, HSETNX, HSTRLEN } from "./hash/fields.ts";
export { HGETALL, HKEYS, HLEN, HRANDFIELD, HSCAN, HVALS } from "./hash/listing.ts";
export { HINCRBY, HINCRBYFLOAT } from "./hash/counters.ts";
export { PFADD, PFCOUNT, PFMERGE } from "./hyperloglog/hyperloglog.ts";
export { LLEN, LPOP, LPUSH, LPUSHX, RPOP, RPUSH, RPUSHX } from "./list/push-pop.ts";
export { LMOVE, LMPOP, RPOPLPUSH } from "./list/moves.ts";
export { LINDEX, LINSERT, LPOS, LRANGE, LREM, LSET, LTRIM } from "./list/indexed.ts";
export { BLMOVE, BLMPOP, BLPOP, BRPOP, BRPOPLPUSH } from "./list/blocking.ts";
export { SDIFF, SDIFFSTORE, SINTER, SINTERCARD, SINTERSTORE, SUNION, SUNIONSTORE } from "./set/algebra.ts";
export {
  SADD,
  SCARD,
  SISMEMBER,
  SMEMBERS,
  SMISMEMBER,
  SMOVE,
  SPOP,
  SRANDMEMBER,
  SREM,
  SSCAN,
} from "./set/members.ts";
export { SORT, SORT_RO } from "./keys/sort.ts";
export {
  ZDIFF,
  ZDIFFSTORE,
  ZINTER,
  ZINTERCARD,
  ZINTERSTORE,
  ZUNION,
  ZUNIONSTORE,
} from "./zset/algebra.ts";
export { ZRANDMEMBER, ZSCAN } from "./zset/sampling.ts";
export { ZADD, ZCARD, ZINCRBY, ZMSCORE, ZREM, ZSCORE } from "./zset/members.ts";
export {
  ZRANGE,
  ZRANGEBYLEX,
  ZRANGEBYSCORE,
  ZRANGESTORE,
  ZREVRANGE,
  ZREVRANGEBYLEX,
  ZREVRANGEBYSCORE,
} from "./zset/ranges.ts";
export { ZCOUNT, ZLEXCOUNT, ZRANK, ZREVRANK } from "./zset/ranks.ts";
export {
  ZMPOP,
  ZPOPMAX,
  ZPOPMIN,
  ZREMRANGEBYLEX,
  ZREMRANGEBYRANK,
  ZREMRANGEBYSCORE,
} from "./zset/removals.ts";
export { BZMPOP, BZPOPMAX, BZPOPMIN } from "./zset/blocking.ts";
export { XAUTOCLAIM, XCLAIM } from "./stream/xclaim.ts";
export { XADD, XDEL, XLEN, XRANGE, XREVRANGE, XSETID, XTRIM } from "./stream/entries.ts";
export { XREADGROUP } from "./stream/xreadgroup.ts";
export { XACK, XGROUP } from "./stream/xgroup.ts";
export { XINFO } from "./stream/xinfo.ts";
export { XPENDING } from "./stream/xpending.ts";
export { XREAD } from "./stream/xread.ts";
