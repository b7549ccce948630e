/** What the Redis door hears of messages and changes on a node that is alone. */

import type { ChangeApi } from "../../src/changes/change-tap.ts";
import { KeyspaceEvents } from "../../src/changes/keyspace-events.ts";
import { SHARD_COMMANDS } from "../../src/commands/command-table.ts";
import { SystemClock } from "../../src/net/system-clock.ts";
import { Listeners } from "../../src/pubsub/listeners.ts";
import { PubSub } from "../../src/pubsub/pubsub.ts";

export interface LoneMessages {
  readonly messages: PubSub;
  readonly changes: ChangeApi;
  readonly keyspaceEvents: KeyspaceEvents;
}

export function loneMessages(changes: ChangeApi): LoneMessages {
  const listeners = new Listeners();
  const node = { clock: new SystemClock(), peers: () => [], whenUp: () => {} };
  return {
    messages: new PubSub(node, listeners),
    changes,
    keyspaceEvents: new KeyspaceEvents(listeners, changes, SHARD_COMMANDS),
  };
}
