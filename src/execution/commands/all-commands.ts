/** Every command that needs no connection. `command-table.ts` builds the table from this list. */
export { BITCOUNT, BITPOS } from "./bitmap/bitcount.ts";
export { BITFIELD, BITFIELD_RO } from "./bitmap/bitfield.ts";
export { BITOP } from "./bitmap/bitop.ts";
export { GETBIT, SETBIT } from "./bitmap/setbit.ts";
export { GEOADD, GEODIST, GEOHASH, GEOPOS } from "./geo/members.ts";
export {
  GEORADIUS,
  GEORADIUS_RO,
  GEORADIUSBYMEMBER,
  GEORADIUSBYMEMBER_RO,
  GEOSEARCH,
  GEOSEARCHSTORE,
} from "./geo/search.ts";
export { HINCRBY, HINCRBYFLOAT } from "./hash/counters.ts";
export { HGETEX, HSETEX } from "./hash/expiring-access.ts";
export {
  HEXPIRE,
  HEXPIREAT,
  HEXPIRETIME,
  HPERSIST,
  HPEXPIRE,
  HPEXPIREAT,
  HPEXPIRETIME,
  HPTTL,
  HTTL,
} from "./hash/expiry.ts";
export { HDEL, HEXISTS, HGET, HGETDEL, HMGET, HMSET, HSET, HSETNX, HSTRLEN } from "./hash/fields.ts";
export { HGETALL, HKEYS, HLEN, HRANDFIELD, HSCAN, HVALS } from "./hash/listing.ts";
export { PFADD, PFCOUNT, PFMERGE } from "./hyperloglog/hyperloglog.ts";
export { COPY } from "./keys/copy.ts";
export { DEL, UNLINK } from "./keys/del.ts";
export { DUMP } from "./keys/dump.ts";
export { EXISTS, TOUCH } from "./keys/exists.ts";
export { EXPIRE, EXPIREAT, PERSIST, PEXPIRE, PEXPIREAT } from "./keys/expire.ts";
export { KEYS } from "./keys/keys.ts";
export { MOVE } from "./keys/move.ts";
export { OBJECT } from "./keys/object.ts";
export { RANDOMKEY } from "./keys/randomkey.ts";
export { RENAME, RENAMENX } from "./keys/rename.ts";
export { RESTORE } from "./keys/restore.ts";
export { SCAN } from "./keys/scan.ts";
export { SORT, SORT_RO } from "./keys/sort.ts";
export { EXPIRETIME, PEXPIRETIME, PTTL, TTL } from "./keys/ttl.ts";
export { TYPE } from "./keys/type.ts";
export { BLMOVE, BLMPOP, BLPOP, BRPOP, BRPOPLPUSH } from "./list/blocking.ts";
export { LINDEX, LINSERT, LPOS, LRANGE, LREM, LSET, LTRIM } from "./list/indexed.ts";
export { LMOVE, LMPOP, RPOPLPUSH } from "./list/moves.ts";
export { LLEN, LPOP, LPUSH, LPUSHX, RPOP, RPUSH, RPUSHX } from "./list/push-pop.ts";
export { DBSIZE } from "./server/dbsize.ts";
export { ECHO } from "./server/echo.ts";
export { FLUSHALL, FLUSHDB } from "./server/flush.ts";
export { FUNCTION } from "./server/function.ts";
export { MEMORY } from "./server/memory.ts";
export { PING } from "./server/ping.ts";
export { SELECT } from "./server/select.ts";
export { SWAPDB } from "./server/swapdb.ts";
export { TIME } from "./server/time.ts";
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
export { XADD, XDEL, XLEN, XRANGE, XREVRANGE, XSETID, XTRIM } from "./stream/entries.ts";
export { XAUTOCLAIM, XCLAIM } from "./stream/xclaim.ts";
export { XACKDEL, XDELEX } from "./stream/xdelex.ts";
export { XACK, XGROUP } from "./stream/xgroup.ts";
export { XINFO } from "./stream/xinfo.ts";
export { XPENDING } from "./stream/xpending.ts";
export { XREAD } from "./stream/xread.ts";
export { XREADGROUP } from "./stream/xreadgroup.ts";
export { DELEX, DELIFEQ, DIGEST } from "./string/compare-delete.ts";
export { GET, GETDEL, GETEX, GETSET } from "./string/get.ts";
export { DECR, DECRBY, INCR, INCRBY, INCRBYFLOAT } from "./string/increment.ts";
export { LCS } from "./string/lcs.ts";
export { MGET } from "./string/mget.ts";
export { MSET, MSETNX } from "./string/mset.ts";
export { MSETEX } from "./string/msetex.ts";
export { SET } from "./string/set.ts";
export { PSETEX, SETEX, SETNX } from "./string/set-variants.ts";
export { APPEND, GETRANGE, SETRANGE, STRLEN, SUBSTR } from "./string/substrings.ts";
export { ZDIFF, ZDIFFSTORE, ZINTER, ZINTERCARD, ZINTERSTORE, ZUNION, ZUNIONSTORE } from "./zset/algebra.ts";
export { BZMPOP, BZPOPMAX, BZPOPMIN } from "./zset/blocking.ts";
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
export { ZRANDMEMBER, ZSCAN } from "./zset/sampling.ts";
