import { expect, test } from "vitest";
import { nodeId } from "../../../src/foundation/base/ids.ts";
import { BY_PROGRAM } from "../../../src/requests/contracts/settings-api.ts";
import { ORDERS, OrderLog } from "../../../src/runtime/run/order-log.ts";

const NODE = nodeId("00000000000000aa");

test("an order is logged before it is carried out, with who gave it, and again when it fails", async () => {
  const lines: string[] = [];
  const orders = new OrderLog((level, message) => lines.push(`${level} ${message}`));
  const answer = await orders.follow(BY_PROGRAM, ORDERS.rebalancing(true), async () => lines.length);
  expect(answer).toBe(1);
  const refusal = new Error("the cluster would lose 3 keys");
  const refused = orders.follow("over HTTP from 10.0.0.9:51234", ORDERS.leave(NODE, false), () =>
    Promise.reject(refusal),
  );
  await expect(refused).rejects.toBe(refusal);
  expect(lines).toEqual([
    "info admin command by the program: pause rebalancing",
    "info admin command over HTTP from 10.0.0.9:51234: remove node 00000000000000aa from the cluster",
    "info admin command failed or is incomplete: remove node 00000000000000aa from the cluster: the cluster would lose 3 keys",
  ]);
});

test("the log says when a loss was accepted", () => {
  expect(ORDERS.leave(NODE, true)).toMatch(/, accepting data loss$/);
  expect(ORDERS.join([{ host: "::1", port: 1 }], true)).toBe(
    "join the cluster of [::1]:1, accepting data loss",
  );
});
