/** `XREAD BLOCK` with streams on several shards. It removes nothing, so it can wait on each shard until the first one has entries. */
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import type { ShardCommand } from "../execution/shard-command.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import type { ReplySink, ShardApi, Wait, WaitingCall } from "../shard-api.ts";

export function waitForStreams(
  api: Pick<ShardApi, "read" | "shardOf"> & { readonly wait: Wait },
  spec: ShardCommand,
  { args }: CommandInvocation,
  forMs: number,
  timeoutMs: number,
  sink: ReplySink,
): WaitingCall {
  const calls: WaitingCall[] = [];
  let state: "waiting" | "stopped" | "over" = "waiting";
  const end = (settle: () => void): void => {
    if (state === "over") return;
    state = "over";
    for (const call of calls) call.leave();
    settle();
  };
  const fail: ReplySink["fail"] = (error) => end(() => sink.fail(error));
  const waitOnEach = (): void => {
    const byShard = new Map<ShardId, number[]>();
    for (const at of keyPositions(spec, args)) {
      const shard = api.shardOf(args[at] as string);
      byShard.set(shard, [...(byShard.get(shard) ?? []), at]);
    }
    let left = byShard.size;
    const reply: ReplySink["reply"] = (value) => {
      if (value !== null || --left === 0) end(() => sink.reply(value));
    };
    for (const [shard, positions] of byShard)
      if (state === "waiting")
        calls.push(
          api.wait(shard, { args: spec.ofKeys?.(args, positions) ?? args }, forMs, timeoutMs, {
            reply,
            fail,
          }),
        );
  };
  // Entries that are there already are returned for all streams together.
  api.read(ANY_SHARD, { type: "call", args }, "linearizable", timeoutMs, {
    reply: (value) => (value === null && state === "waiting" ? waitOnEach() : end(() => sink.reply(value))),
    fail,
  });
  return {
    stop() {
      if (state === "waiting") state = "stopped";
      for (const call of calls) call.stop();
    },
    leave() {
      end(() => {});
      return true;
    },
  };
}
