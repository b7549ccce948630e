import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { SizedReads } from "../../../src/library/api/sized-reads.ts";

const MIB = 2 ** 20;

test.each([
  { sizes: Array(1_000).fill(100), mostAtOnce: 200 },
  { sizes: Array(100).fill(16 * MIB), mostAtOnce: 2 },
  { sizes: [...Array(50).fill(100), ...Array(100).fill(16 * MIB)], mostAtOnce: 108 },
])(
  "all values arrive over a link that refuses large backlogs ($mostAtOnce at once)",
  async ({ sizes, mostAtOnce }) => {
    let [open, most, backlog, done] = [0, 0, 0, 0];
    await new SizedReads().forEach(sizes, async (bytes) => {
      most = Math.max(most, ++open);
      const isRefused = backlog > 32 * MIB;
      backlog += bytes;
      await Promise.resolve();
      [open, backlog] = [open - 1, backlog - bytes];
      if (isRefused) throw new CremaError("CREMA_BUSY", "too many replies");
      done++;
      return bytes;
    });
    expect([done, most]).toEqual([sizes.length, mostAtOnce]);
  },
);
