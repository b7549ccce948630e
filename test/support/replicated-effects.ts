/** The commands that a Redis replica would be sent for the changes of a machine. */
import { shardId } from "../../src/foundation/base/ids.ts";
import { ByteWriter } from "../../src/foundation/encoding/byte-writer.ts";
import type { CacheMachine } from "../../src/storage/shard/cache-machine.ts";
import type { Effect } from "../../src/storage/shard/effects/effect.ts";
import { endFrame, FRAME_KINDS } from "../../src/streams/changes/format/change-frame.ts";
import { beginEntryFrame, readEntryFrame } from "../../src/streams/changes/format/entry-frame.ts";
import { redisCommandsOf } from "../../src/streams/changes/redis-feed/redis-commands.ts";
import { ChangeRecorder } from "../../src/streams/changes/stream/change-recorder.ts";

const HEAD = { shard: shardId(0), sequence: 0, check: 0, timeMs: 0 };

/** Records `machine` from now on. The returned function takes the effects since its last call. */
export function recordEffects(machine: CacheMachine): () => Effect[] {
  let recorder: ChangeRecorder;
  machine.recordChanges((state) => {
    recorder = new ChangeRecorder(state, { shard: HEAD.shard, entryBytesMax: 2 ** 30, wallMsOf: (ms) => ms });
    return recorder;
  });
  return () => {
    const writer = new ByteWriter();
    const start = beginEntryFrame(writer, FRAME_KINDS.entry, HEAD);
    writer.raw(recorder.takeGroups() as Uint8Array);
    endFrame(writer, start);
    return readEntryFrame(writer.view()).groups.flatMap(({ records }) =>
      redisCommandsOf(records, true).flat(),
    );
  };
}
