/**
 * The lines of a log that the documents show, made by what makes them in a node. A new sample needs its event here.
 */

import { quorumLossAdvice } from "../../src/control/status/loss-advice.ts";
import { nodeId, shardId } from "../../src/foundation/base/ids.ts";
import { LongTurnLog } from "../../src/foundation/logging/long-turn-log.ts";
import { RequestLog } from "../../src/foundation/logging/request-log.ts";
import { describeEvent } from "../../src/index.ts";
import { capacityError, noQuorumError } from "../../src/requests/routing/pending-request.ts";
import { strangerText } from "../../src/servers/redis/sign-in.ts";
import { HandClock } from "../consensus/host/hand-clock.ts";

const outage = { shards: [0, 1, 2, 3, 4, 9].map(shardId), system: true };

export const PRINTED_LINES: readonly string[] = [
  describeEvent({
    type: "outage",
    ...outage,
    sinceWallMs: Date.UTC(2026, 0, 1, 3, 12, 7),
    missing: [
      { nodeId: nodeId("82ef140397ca04a7"), address: { host: "10.0.0.6", port: 7946 } },
      { nodeId: nodeId("1b24d01adf93bb5b"), address: { host: "10.0.0.7", port: 7946 } },
    ],
    advice: quorumLossAdvice({
      durable: true,
      options: { autoRecoverMs: 0 },
      control: { map: null },
      gossip: { member: () => ({ state: "alive", address: { host: "10.0.0.5" }, meta: { httpPort: 7980 } }) },
    }),
  }),
  describeEvent({ type: "outage-over", ...outage, lastedMs: 42_000, requestsFailed: 1_100 }),
  ...longTurns(),
  requestLines(),
  strangerLine(),
];

function longTurns(): readonly string[] {
  const lines: string[] = [];
  const log = new LongTurnLog({
    clock: new HandClock(),
    garbageMs: () => 0,
    write: (line) => lines.push(line),
  });
  const turn = { beganMs: 0, tookMs: 84, work: "apply 2 set-many", times: 1, workMs: 79 };
  for (const tookMs of [84, 60, 60, 60]) log.note({ ...turn, tookMs });
  log.close();
  return lines;
}

function strangerLine(): string {
  const lines: string[] = [];
  const log = new RequestLog(new HandClock(), (line) => lines.push(line));
  log.notLetIn(() => strangerText("app", "auth from client 12 at 10.0.0.9:40312"));
  return lines.join("\n");
}

function requestLines(): string {
  const lines: string[] = [];
  const log = new RequestLog(new HandClock(), (line) => lines.push(line));
  const shard = shardId(7);
  const client = "set from client 12 at 10.0.0.9:40312";
  for (let n = 0; n <= 41; n++)
    log.slow(
      312 - n,
      () => client,
      () => shard,
    );
  log.close();
  const voters = ["5f3a09c1d2e4b687", "82ef140397ca04a7", "1b24d01adf93bb5b"].map(nodeId);
  const loss = noQuorumError(shard, { voters, answering: voters.slice(0, 1) });
  log.failed(loss, -12, () => client);
  log.failed(capacityError(shard), -3, () => "PUT /kv/* with x-request-id 5f3a09c1d2e4b687-0c41fa-93");
  return lines.join("\n");
}
