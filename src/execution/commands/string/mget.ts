/** MGET: values in the order asked for. */

import { getManyQuery } from "../../../storage/shard/queries/strings.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { keysOf } from "../command-facts.ts";
import { defineCommand } from "../define-command.ts";
import { plainForm, replyArray } from "../replies/reply-forms.ts";
import { reading } from "../shared/cross-shard.ts";
import { MULTI_KEY_READ } from "../shared/differences.ts";
import { gatherByKey } from "../shared/scatter-gather.ts";

/** Bytes of values in one answer. */
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;
const TOO_LARGE = `ERR the values have more than ${ANSWER_BYTES_MAX} bytes, ask for fewer keys at a time`;

export const MGET = defineCommand({
  name: "mget",
  executes: "node",
  arity: -2,
  flags: ["readonly", "fast"],
  keys: { first: 1, last: -1, flags: "RO access" },
  family: "read",
  order: "keys",
  group: "string",
  syntax: "key [key ...]",
  summary: "Atomically returns the string values of one or more keys.",
  differences: MULTI_KEY_READ,
  bytes: {
    form: plainForm,
    hasOnlyKeys: true,
    readsStrings: true,
    refusalOf(reply) {
      let bytes = 0;
      if (Array.isArray(reply))
        for (const value of reply) if (typeof value === "string") bytes += value.length;
      return bytes > ANSWER_BYTES_MAX ? TOO_LARGE : null;
    },
    encode(args, to) {
      to.u8(getManyQuery.tag);
      to.varint(args.count - 1);
      for (let index = 1; index < args.count; index++) args.write(index, to, true);
      return true;
    },
  },
  run(context) {
    const keys = keysOf(context.spec, context.args);
    const values = new Array<Reply>(keys.count).fill(null);
    let bytes = 0;
    gatherByKey(
      context,
      keys,
      reading(context, (part) => ({ type: "get-many", keys: part.keys })),
      (answer, part) => {
        const found = replyArray(answer);
        for (let at = 0; at < part.positions.length; at++) {
          const value = found[at] ?? null;
          values[part.positions[at] as number] = value;
          if (typeof value === "string") bytes += value.length;
        }
        if (bytes > ANSWER_BYTES_MAX) context.refuse(TOO_LARGE);
      },
      () => context.answer(plainForm, values),
    );
  },
});
