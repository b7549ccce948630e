/**
 * Bugs of the shard's state machine: sessions, snapshots, expiry.
 */
import type { Mutant } from "./mutant.ts";

export const CACHE_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "dedupe-forgotten",
    what: "The session is not asked whether a command was applied before: a retry increments twice.",
    edits: [
      {
        file: "src/storage/shard/sessions/session-commands.ts",
        find: "    const stored = session.replyTo(sequence);\n",
        replace: "    const stored = session.replyTo(sequence + this.#shard.options.sessionWindowMax);\n",
      },
    ],
    world: "partitions",
    caughtBy: ["sessions-applied-once", "linearizability", "counters"],
  },
  {
    name: "snapshot-without-sessions",
    what:
      "A snapshot carries the keys and not the sessions: the replica that got it applies a retried command again, and " +
      "differs from the others.",
    edits: [
      {
        file: "src/storage/shard/snapshot/snapshot-source.ts",
        find: "    this.#sessionsLeft = new Set(shard.sessions.values());",
        replace: "    this.#sessionsLeft = new Set();",
      },
    ],
    world: "churn",
    caughtBy: ["replicas-equal", "sessions-applied-once"],
  },
  {
    name: "snapshot-of-a-moving-state",
    what: "A key that changes while a snapshot is read is handed out as it is now: the snapshot mixes two moments.",
    edits: [
      {
        file: "src/storage/store/engine/segment-snapshot.ts",
        find: "    const created = entry.createdRevision;\n",
        replace: "    const created = entry.isString ? 0 : entry.createdRevision;\n",
      },
    ],
    world: "load",
    caughtBy: ["replicas-equal"],
  },
  {
    name: "block-loses-version",
    what: "A key block omits the version of an overwritten key: the replica that loads it takes the creation revision instead.",
    edits: [
      {
        file: "src/storage/store/engine/key-block.ts",
        find: "    if (version !== createdRevision) {",
        replace: "    if (version < createdRevision) {",
      },
    ],
    world: "load",
    caughtBy: ["replicas-equal"],
  },
  {
    name: "block-skips-pre-image",
    what: "A key block takes a changed key from its segment instead of its pre-image: the snapshot mixes two moments.",
    edits: [
      {
        file: "src/storage/store/engine/segment-snapshot.ts",
        find: "      if (created < this.#preImages.firstCreated && ",
        replace:
          "      if (created !== END && created === this.#preImages.firstCreated) this.#preImages.takeFirst();\n" +
          "      if (created < this.#preImages.firstCreated && ",
      },
    ],
    world: "load",
    caughtBy: ["replicas-equal"],
  },
  {
    name: "expires-on-its-own",
    what:
      "The leader removes an expired key from its own copy when it is asked for it, instead of by a committed entry: " +
      "replicas differ.",
    edits: [
      {
        file: "src/storage/shard/key-lookup.ts",
        find: "  return new ExpiredFirst([expiryItemOf(shard, key, entry, nowMs)]);",
        replace: "  shard.expire(key, entry);\n  return undefined;",
      },
    ],
    world: "downtime",
    caughtBy: ["replicas-equal"],
  },
  {
    name: "evicts-another-version",
    what: "A key that was chosen for removal goes although it was written since: an acknowledged write is lost.",
    edits: [
      {
        file: "src/storage/shard/ops/evict.ts",
        find: "      if (entry === undefined || entry.version !== version) continue;\n",
        replace: "      if (entry === undefined || version < 0) continue;\n",
      },
    ],
    world: "limits",
    caughtBy: ["evictions", "linearizability"],
  },
  {
    name: "evicts-on-its-own",
    what: "The leader removes what it has chosen from its own copy at once, instead of by a committed entry.",
    edits: [
      {
        file: "src/storage/shard/eviction/victims.ts",
        find: "      itemBytes += key.length;\n",
        replace: '      itemBytes += key.length;\n      this.#shard.evict(key, entry, "memory");\n',
      },
    ],
    world: "limits",
    caughtBy: ["evictions", "replicas-equal", "linearizability"],
  },
  {
    name: "idle-too-early",
    what: "Disuse is counted in ticks of double length: keys go in half their idle time.",
    edits: [
      {
        file: "src/storage/store/heat.ts",
        find: "    return Math.max(0, ticks - 1) * this.#tickMs;\n",
        replace: "    return Math.max(0, ticks - 1) * this.#tickMs * 2;\n",
      },
    ],
    world: "limits",
    caughtBy: ["evictions"],
  },
  {
    name: "volatile-policy-evicts-any-key",
    what: "A leader forgets that the policy is a volatile one, and evicts keys without a time to live.",
    edits: [
      {
        file: "src/requests/replica/capacity/shard-evictions.ts",
        find: "const { volatile } = target;",
        replace: "const volatile = null;",
      },
    ],
    world: "volatile-limits",
    caughtBy: ["evictions"],
  },
] satisfies readonly Mutant[]);
