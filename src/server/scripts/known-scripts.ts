/**
 * The scripts that came through this node. A shard that does not know one yet gets its text together with the order to run it, so that a client
 * is not told to send it again.
 */

import type { ShardId } from "../../base/ids.ts";
import { SCRIPTS_KEPT_BYTES_MAX, SCRIPTS_KEPT_MAX } from "../../base/limits.ts";
import { sha1 } from "../../base/sha1.ts";
import { type CommandCount, countsOf } from "../../commands/replies/script-reply.ts";
import { usesOnlyDeclaredKeys } from "../../scripts/key-analysis.ts";
import { ScriptRoutes } from "./script-routes.ts";

interface KnownScript {
  readonly name: string;
  readonly source: string;
  /** Shards that should know it. */
  readonly shards: Set<ShardId>;
  /** Absent until it is first needed. */
  usesOnlyDeclaredKeys?: boolean;
}

export class KnownScripts {
  /** Whether they may use what scripts can use of DEBUG. */
  mayDebug = false;
  readonly routes = new ScriptRoutes();
  readonly #byName = new Map<string, KnownScript>();
  /** Clients send the same text again and again: finding it is quicker than its sum. */
  readonly #bySource = new Map<string, KnownScript>();
  /** The one that was found last. */
  #latest: KnownScript | undefined;
  #bytes = 0;
  #countsText = "";
  #counts: readonly CommandCount[] = [];

  get count(): number {
    return this.#byName.size;
  }

  /** The name of a script, its SHA-1, from now on known here. */
  learn(source: string): string {
    // To compare a text is quicker than to hash it.
    if (this.#latest?.source !== source) this.#latest = this.#bySource.get(source);
    if (this.#latest !== undefined) return this.#latest.name;
    const script = { name: sha1(source), source, shards: new Set<ShardId>() };
    this.#byName.set(script.name, script);
    this.#bySource.set(source, script);
    this.#bytes += source.length;
    for (const oldest of this.#byName.values()) {
      if (this.#byName.size <= SCRIPTS_KEPT_MAX && this.#bytes <= SCRIPTS_KEPT_BYTES_MAX) break;
      this.#forget(oldest);
    }
    return script.name;
  }

  /** `text`: the source, or with `isNamed` the SHA-1. False for a script that this node does not know. */
  usesOnlyDeclaredKeys(text: string, isNamed: boolean): boolean {
    const script = isNamed ? this.#byName.get(text) : this.#bySource.get(text);
    if (script === undefined) return false;
    script.usesOnlyDeclaredKeys ??= usesOnlyDeclaredKeys(script.source);
    return script.usesOnlyDeclaredKeys;
  }

  /** The text that `shard` has to be told with the script called `name`; null: it should know it, or nobody does. */
  textFor(name: string, shard: ShardId): string | null {
    const script = this.#byName.get(name);
    return script === undefined || script.shards.has(shard) ? null : script.source;
  }

  /** `shard` has run the script called `name`; or it does not know it. */
  note(name: string, shard: ShardId, isKnown: boolean): void {
    const shards = this.#byName.get(name)?.shards;
    if (isKnown) shards?.add(shard);
    else shards?.delete(shard);
  }

  /** What a script tells of its commands. Most runs tell the same as the one before. */
  countsIn(text: string): readonly CommandCount[] {
    if (text !== this.#countsText) {
      this.#counts = countsOf(text);
      this.#countsText = text;
    }
    return this.#counts;
  }

  clear(): void {
    this.#latest = undefined;
    this.#byName.clear();
    this.#bySource.clear();
    this.#bytes = 0;
  }

  #forget({ name, source }: KnownScript): void {
    this.#byName.delete(name);
    this.#bySource.delete(source);
    this.#bytes -= source.length;
  }
}
