/**
 * Clients that make a bitmap and copy it several times in one pipeline, so the leader's estimate of the copies is wrong. The checker
 * `entry-limits` watches the shards. Each client removes these keys afterwards. A smaller bitmap stays, and is changed in place beside its copy,
 * so that replicas with and without a snapshot must agree on both.
 */
import type { Random } from "../../foundation/base/random.ts";
import { answered, ask, clientsFault, type Work } from "./asking-clients.ts";
import type { Fault } from "./fault.ts";

const BITMAP_BYTES = [600, 5_000, 400_000] as const;
const KEYS = ["{bits}0", "{bits}1", "{bits}2", "{bits}3"] as const;
const KEPT = "{bits}kept";
const KEPT_BYTES = 20_000;
const TIMEOUT_MS = 3_000;

function draw(random: Random): Work {
  const bytes = BITMAP_BYTES[random.nextBelow(BITMAP_BYTES.length)] ?? 0;
  const [source, ...copies] = KEYS;
  const commands = [
    ["bitfield", source, "SET", "u8", `#${bytes}`, "1"],
    ...copies.map((copy) => ["copy", source, copy, "REPLACE"]),
    random.nextBelow(4) === 0
      ? ["copy", KEPT, `${KEPT}-copy`, "REPLACE"]
      : ["bitfield", KEPT, "INCRBY", "u8", `#${KEPT_BYTES - random.nextBelow(100)}`, "1"],
  ];
  return async (life) => {
    const { router } = life.node;
    await Promise.all(commands.map((args) => ask(life, { args }, "write", TIMEOUT_MS)));
    await answered((sink) =>
      router.write(router.shardOf(source), { type: "delete", keys: KEYS }, TIMEOUT_MS, sink),
    );
  };
}

export const AMPLIFYING_WRITES: Fault = clientsFault(
  { draw },
  { kind: "amplifying-writes", does: "multiply a bitmap", clientsMax: 2, requestsMax: 5, thinkMs: 100 },
);
