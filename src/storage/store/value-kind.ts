/**
 * What a kind of value declares. Each has one declaration in `values/`, and the compiler refuses an incomplete
 * one. Limits, eviction, snapshots, backups and the comparison of replicas all use it.
 */
import type { ValueReader, ValueWriter } from "../../foundation/base/field-codec.ts";
import type { TextHash } from "./text-hash.ts";
import type { Work } from "./work.ts";

export interface ValueKind<Value> {
  /** What TYPE answers. */
  readonly name: string;
  /**
   * The first byte of an entry with such a value in a snapshot: one that lasts, and one that expires. Part of
   * what is stored, so never changed and never reused.
   */
  readonly tags: readonly [lasting: number, expiring: number];
  readonly is: (value: unknown) => value is Value;
  /** Bytes as limits count them, in constant time. */
  readonly bytesOf: (value: Value) => number;
  /**
   * The value as it is now, for a snapshot that is still running when it changes. Of a collection it must not cost a
   * copy of its members.
   */
  readonly freeze: (value: Value) => Value;
  /** Adds everything that must be equal on all replicas. */
  readonly digest: (hash: TextHash, value: Value) => void;
  readonly write: (writer: ValueWriter, value: Value) => void;
  readonly read: (reader: ValueReader) => Value;
}

/** A kind of value that consists of members, is changed in place, and disappears with its last member. */
export interface CollectionKind<Value> extends ValueKind<Value> {
  /** `seed`: 31 bits for whatever should look random, equal on all replicas. `compressDepth`: for a list. */
  readonly create: (seed: number, compressDepth?: number) => Value;
  /** By how much it takes less memory than to write it, in constant time. Left out: it is never compressed. */
  readonly savedBytesOf?: (value: Value) => number;
  /** Bytes that lie outside the heap, in constant time. Replicas differ in them. Left out: none do. */
  readonly sealedBytesOf?: (value: Value) => number;
  /** Number of members, in constant time. */
  readonly sizeOf: (value: Value) => number;
  /**
   * Parts of `bytesMax` at most, or of one member: a snapshot hands a large collection out over many turns. `isPlain`: each
   * has whole members, and none comes twice. Otherwise they may also tell what spares a replica work.
   */
  readonly split: (value: Value, bytesMax: number, isPlain: boolean) => Iterable<Value>;
  /** Adds the part that follows, so that the result is exactly what was split. */
  readonly join: (value: Value, next: Value) => void;
  /** Whether all parts were joined, as far as one can tell. Left out: one never can. */
  readonly isWhole?: (value: Value) => boolean;
  /** Adds the members of `other`, if they have an order at the end, a piece at a time. */
  readonly merge: (value: Value, other: Value) => Work<void>;
}

/** The value that a declaration is of. */
export type ValueOf<Kind> = Kind extends ValueKind<infer Value> ? Value : never;
