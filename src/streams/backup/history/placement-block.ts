/** The placement rules of a backup file. They have a block of settings to themselves, ahead of the keys. */

import { ruleStateOf } from "../../../fleet/cluster/settings/rule-state.ts";
import { NO_SHARED_SETTINGS, withChanges } from "../../../fleet/cluster/settings/shared-settings.ts";
import { patternsOf } from "../../../foundation/sharding/key-rules.ts";
import { textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { BackupBlock } from "../format/backup-codec.ts";
import { decodeItem } from "./history-item.ts";

/** Returns the patterns of the placement rules in a block, or null for any other block. Throws `WireError`. */
export function placementRulesIn({ extra, packed }: BackupBlock): readonly string[] | null {
  const item = extra === "settings" ? decodeItem(packed) : null;
  if (item?.type !== "settings" || item.entries.some(({ kind }) => kind !== "placement")) return null;
  return patternsOf(ruleStateOf(withChanges(NO_SHARED_SETTINGS, item.entries)).rules).map(textFromBinary);
}
