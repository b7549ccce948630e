/** What the Redis door hears of messages and changes on a node that is alone. */
import { Listeners } from "../../src/pubsub/listeners.ts";
import { Messages } from "../../src/pubsub/pubsub.ts";
import { SystemClock } from "../../src/net/system-clock.ts";
import type { ChangeDoor } from "../../src/changes/change-tap.ts";
import { KeyspaceEvents } from "../../src/changes/keyspace-events.ts";

export interface LoneMessages {
  readonly messages: Messages;
  readonly changes: ChangeDoor;
  readonly keyspaceEvents: KeyspaceEvents;
}

export function loneMessages(changes: ChangeDoor): LoneMessages {
  const listeners = new Listeners();
  const node = { clock: new SystemClock(), peers: () => [], whenUp: () => {} };
  return {
    messages: new Messages(node, listeners),
    changes,
    keyspaceEvents: new KeyspaceEvents(listeners, changes),
  };
}
