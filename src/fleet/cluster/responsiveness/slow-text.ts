/** The names under which the causes of slowness appear in log lines and the status. */
import type { SlowCause } from "../cluster-map.ts";

const CAUSE_NAMES: Readonly<Record<SlowCause, string>> = {
  "event-loop": "event loop",
  disk: "disk",
  link: "network link",
};

export function causeName(cause: SlowCause): string {
  return CAUSE_NAMES[cause];
}
