/**
 * `npm run bench -- programs`: what a Node.js program gets from the typed API, against the same calls on Redis and on etcd.
 * @see docs/reference/benchmarks.md
 */
import { parseArgs } from "node:util";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "../command-line.ts";
import { findPrograms, pathOf } from "../programs.ts";
import { againstEtcd } from "./against-etcd.ts";
import { againstRedis } from "./against-redis.ts";

const USAGE = `npm run bench -- programs [options]
  --against P   only the rows beside redis, or only those beside etcd
  --seconds S   length of one measurement; default 0.4
  --rounds N    measurements of each side for each row; default 3
  --keys N      keys among which pages are read; default 1000000`;

const given = understood(() => {
  const { values } = parseArgs({
    options: {
      against: { type: "string" },
      seconds: { type: "string", default: "0.4" },
      rounds: { type: "string", default: "3" },
      keys: { type: "string", default: "1000000" },
    },
  });
  if (![undefined, "redis", "etcd"].includes(values.against))
    throw new Error("--against must be redis or etcd");
  return {
    against: values.against,
    seconds: secondsOf("--seconds", values.seconds),
    rounds: wholeNumber("--rounds", values.rounds),
    keys: wholeNumber("--keys", values.keys),
  };
}, USAGE);

expectBuilt();
exitInOrder();
const { redis, etcd } = findPrograms();
if (given.against !== "etcd") console.log(await againstRedis(pathOf(redis), given));
if (given.against !== "redis") console.log(await againstEtcd(pathOf(etcd), given));
process.exit();
