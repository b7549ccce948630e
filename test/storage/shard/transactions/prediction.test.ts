import { expect, test } from "vitest";
import { DEFAULT_CACHE_OPTIONS } from "../../../../src/storage/shard/options.ts";
import { NO_COMPONENTS, ShardState } from "../../../../src/storage/shard/shard-state.ts";
import { Prediction } from "../../../../src/storage/shard/transactions/prediction.ts";

test.each([false, true])(
  "a SET with returnOld %s is predicted alike, whatever a replica has predicted before",
  (returnOld) => {
    const shard = new ShardState(DEFAULT_CACHE_OPTIONS, () => NO_COMPONENTS);
    const command = {
      type: "set",
      key: "a",
      value: "1",
      ttlMs: 0,
      condition: "always",
      expectedVersion: 0,
      returnOld,
    };
    const predict = (prediction) => prediction.replies([{ command, query: null }], ["a"], 1);
    const experienced = new Prediction(shard);
    expect(predict(experienced)).toHaveLength(1);
    expect(predict(experienced)).toEqual(predict(new Prediction(shard)));
  },
);
