/**
 * A fingerprint of everything that must be equal on all replicas of a shard at one log index, however they
 * were built (by entries or by a snapshot). Its 64 bits detect accidents, not attacks.
 */

import { NO_MOMENT } from "../../store/clock-marks.ts";
import { TextHash } from "../../store/text-hash.ts";
import { kindOf } from "../../store/value-table.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import { NO_MERGES } from "../merge/merge-state.ts";
import type { Reply } from "../reply.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { keysOf } from "../transactions/keys-of.ts";
import type { TransactionRecord } from "./snapshot-record.ts";

/** Sixteen hexadecimal digits. Costs O(keys + stored replies). */
export function stateDigest(shard: ShardState, transactions: readonly TransactionRecord[]): string {
  const sums = new DigestSums();
  const hash = new TextHash();
  hash.number(shard.revision);
  hash.number(shard.machineTimeMs);
  hash.number(shard.appliedIndex);
  hash.number(shard.sessions.lastId);
  if (shard.clockMarks !== null) hash.text(JSON.stringify(shard.clockMarks));
  if (shard.recordsUntilMs !== 0) hash.number(shard.recordsUntilMs);
  if (shard.fence !== null)
    hash.text(JSON.stringify([shard.fence.placement.epoch, shard.fence.placement.rules]));
  if (shard.splitCount !== 0) hash.text(JSON.stringify([shard.splitCount, shard.split.past]));
  if (shard.split.pending !== null) hash.number(shard.split.pending.placement.shardCount);
  if (shard.merge !== NO_MERGES)
    hash.text(JSON.stringify([shard.layoutVersion, shard.merge.sequenceOffset, shard.merge.past]));
  if (shard.merge.pending !== null) hash.text(shard.merge.pending.role);
  if (shard.childCopy !== null) {
    const { ticket, batches, baseRevision, position } = shard.childCopy.progress;
    for (const number of [ticket, batches, baseRevision, position?.sequence ?? -1]) hash.number(number);
    hash.text(stateDigest(shard.childCopy.state, []));
  }
  sums.add(hash);
  for (const [at, { name, isPinned }] of shard.scripts.records().entries()) {
    hash.number(isPinned ? -1 : at);
    hash.text(name);
    sums.add(hash);
  }
  for (const [at, { source }] of shard.libraries.all().entries()) {
    hash.number(at);
    hash.text(source);
    sums.add(hash);
  }
  for (const session of shard.sessions.values()) {
    hash.number(session.id);
    hash.text(session.node);
    hash.text(session.boot);
    hash.number(session.lowWater);
    hash.number(session.lastUsedIndex);
    if (session.layoutVersion !== 0) hash.number(session.layoutVersion);
    for (const [sequence, reply] of session.replies()) {
      hash.number(sequence);
      hashReply(hash, reply);
    }
    sums.add(hash);
  }
  for (const [at, record] of transactions.entries()) {
    hashTransaction(hash, record, at, shard.commands);
    sums.add(hash);
  }
  for (const [at, { owner, ticket, args, atMs, sinceMs, answer }] of shard.waits.records().entries()) {
    for (const number of [at, ticket, atMs, sinceMs]) hash.number(number);
    hash.text(owner);
    hashReply(hash, args);
    hashReply(hash, answer);
    sums.add(hash);
  }
  for (const record of shard.locks.records()) {
    hash.text(JSON.stringify(record));
    sums.add(hash);
  }
  for (const [at, { key, mark }] of shard.absences.records().entries()) {
    for (const number of [at, mark]) hash.number(number);
    hash.text(key);
    sums.add(hash);
  }
  for (const cursor = shard.keyspace.cursor(); cursor.next();) {
    const { key, entry } = cursor;
    const { value } = entry;
    hash.text(key);
    kindOf(value).digest(hash, value);
    hash.number(entry.version);
    hash.number(entry.createdRevision);
    hash.number(shard.keyspace.expiryOf(entry));
    const momentMs = shard.keyspace.momentOf(entry);
    if (momentMs !== NO_MOMENT) hash.number(momentMs);
    sums.add(hash);
  }
  return sums.digest();
}

/** `at`: its place among them, which decides who is served first. */
function hashTransaction(
  hash: TextHash,
  record: TransactionRecord,
  at: number,
  commands: ShardCommands,
): void {
  hash.text(record.type);
  if (record.type === "staged") {
    for (const number of [record.command.id, record.command.piece, record.untilMs]) hash.number(number);
    return;
  }
  hash.number(record.session);
  hash.number(record.sequence);
  if (record.type === "claim") {
    hash.number(at);
    hash.number(record.heldSinceMs ?? -1);
    hash.number((record.isSettled ? 1 : 0) + (record.isPredicted ? 2 : 0));
    hash.text(record.command.type);
    for (const key of keysOf(record.command, commands) ?? []) hash.text(key);
    if (record.foundKeys !== undefined) hash.text(JSON.stringify(record.foundKeys));
  } else {
    hash.number(record.sinceMs);
    for (const shard of record.participants) hash.number(shard);
  }
}

function hashReply(hash: TextHash, reply: Reply): void {
  if (reply === null) hash.text("null");
  else if (typeof reply === "number") hash.number(reply);
  else if (typeof reply === "bigint") hash.text(`n${reply}`);
  else if (typeof reply === "string") hash.text(`s${reply}`);
  else if (reply instanceof ErrorReply) hash.text(`f${reply.code}${reply.text}`);
  else {
    hash.number((reply as readonly Reply[]).length);
    for (const part of reply as readonly Reply[]) hashReply(hash, part);
  }
}

/** Sums of the parts' hashes, so their order does not matter. */
class DigestSums {
  #first = 0;
  #second = 0;

  add(hash: TextHash): void {
    const [first, second] = hash.take();
    this.#first = (this.#first + first) >>> 0;
    this.#second = (this.#second + second) >>> 0;
  }

  digest(): string {
    return this.#first.toString(16).padStart(8, "0") + this.#second.toString(16).padStart(8, "0");
  }
}
