/** An import must be able to record its failure, start over and finish on a full node. */
import { isCheckpointKey } from "../../../foundation/base/import-keys.ts";

/** Whether a full node queues this command in spite of its flags. The shard still refuses a checkpoint that grows. */
export function setsImportCheckpoint([name, key = ""]: readonly string[]): boolean {
  return name === "SET" && isCheckpointKey(key);
}
