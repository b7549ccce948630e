/** The listener through which the backup and status layers call the resharding layer, which is built after them. */

import type { SplitFor } from "../../../streams/backup/restore/state-load.ts";
import type { Resharding } from "../../reshard/resharding.ts";
import type { SplitDriver } from "../../reshard/split-driver.ts";

export interface ReshardingListener {
  readonly usages: Resharding["usages"];
  readonly splitFor: SplitFor;
  readonly mergeProgress: SplitDriver["mergeProgress"];
}
