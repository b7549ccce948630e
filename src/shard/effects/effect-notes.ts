import type { Change } from "../change.ts";
import type { Reply } from "../reply.ts";

/** What a shard tells whoever records its effects. @see effect-recorder.ts */
export interface EffectNotes {
  /** The value or the expiry of a key changes. */
  changed(name: string, type: Change["type"]): void;
  /** All keys of a database, or of all (null), are about to be removed. */
  clearing(database: number | null): void;
  /** What has changed since the last call was done by `command`; null: by nothing that clients can ask for. */
  applied(command: { readonly type: string } | null, reply: Reply): void;
  /** What was applied since the last call happened at one moment. */
  ended(): void;
}
