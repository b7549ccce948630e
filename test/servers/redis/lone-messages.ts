/** What the Redis door hears of messages and changes on a node that is alone. */

import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { Listeners, type Message } from "../../../src/requests/pubsub/listeners.ts";
import { PubSub } from "../../../src/requests/pubsub/pubsub.ts";
import type { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { ChangeApi } from "../../../src/streams/changes/change-tap.ts";
import { KeyspaceEvents } from "../../../src/streams/changes/keyspace-events.ts";

export interface LoneMessages {
  readonly messages: PubSub;
  readonly changes: ChangeApi;
  readonly keyspaceEvents: KeyspaceEvents;
}

/** The messages that `machines` log are delivered at the end of each command. */
export function loneMessages(
  changes: ChangeApi & { readonly machines?: readonly CacheMachine[] },
): LoneMessages {
  const listeners = new Listeners();
  const logged: Message[] = [];
  for (const { observers } of changes.machines ?? [])
    observers.add({
      published: (message) => logged.push(message),
      savepoint() {
        const { length } = logged;
        return () => logged.splice(length);
      },
      commandEnded() {
        for (const message of logged.splice(0)) listeners.deliver(message);
      },
      appliedEncodedSet() {},
    });
  const node = { clock: new SystemClock(), peers: () => [], whenUp: () => {} };
  return {
    messages: new PubSub(node, listeners),
    changes,
    keyspaceEvents: new KeyspaceEvents(listeners, changes, SHARD_COMMANDS),
  };
}
