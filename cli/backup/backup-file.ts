/**
 * Reading a backup file: part by part, every checksum compared, in the words people need when it is wrong.
 */
import { type FileHandle, open } from "node:fs/promises";
import type { BackupHeader } from "../../src/streams/backup/format/backup-codec.ts";
import { BackupFault, type BackupPart, BackupReader } from "../../src/streams/backup/format/backup-reader.ts";
import { placementRulesIn } from "../../src/streams/backup/history/placement-block.ts";
import { CommandFailed } from "../command-failed.ts";
import { isStandardInput } from "./backup-target.ts";
import { Decryption } from "./decryption.ts";
import type { BackupKeys } from "./key-file.ts";

const READ_BYTES = 1024 * 1024;

/** What is in a file. */
export interface BackupSummary {
  readonly header: BackupHeader;
  readonly shards: number;
  readonly blocks: number;
  readonly keys: number;
  /** Keys and values, unpacked. */
  readonly bytes: number;
  readonly fileBytes: number;
  readonly encrypted: boolean;
  /** Whether it holds cluster users or settings. */
  readonly hasSettings: boolean;
}

/**
 * Hands every part of the file to `onPart`, in order. `keys` open an encrypted one, and nothing else; `deep` unpacks the blocks too.
 * `source` replaces the file's bytes.
 * Throws `CommandFailed` when the file cannot be read, is no backup, has a newer format, needs another key, or is damaged, saying where.
 */
export async function readBackupFile(
  path: string,
  keys: BackupKeys | null,
  deep: boolean,
  onPart: (part: BackupPart) => void | Promise<void>,
  source: AsyncIterable<Uint8Array> = bytesOf(path),
): Promise<BackupSummary> {
  const decryption = new Decryption(path, keys);
  const reader = new BackupReader({ deep });
  let fileBytes = 0;
  let hasSettings = false;
  try {
    for await (const bytes of source) {
      fileBytes += bytes.length;
      for (const opened of decryption.push(bytes)) {
        for (const part of reader.push(opened)) {
          hasSettings ||=
            part.frame?.type === "block" &&
            part.frame.extra === "settings" &&
            placementRulesIn(part.frame) === null;
          const taken = onPart(part);
          if (taken instanceof Promise) await taken;
        }
      }
    }
    decryption.finish();
    reader.finish();
  } catch (error) {
    throw error instanceof BackupFault ? new CommandFailed(faultText(path, error), { cause: error }) : error;
  }
  const { header, totals } = reader;
  if (header === null) throw new Error("a completely read backup has a header");
  const { blocks, entries, bytes } = totals;
  return {
    header,
    shards: header.shardCount,
    hasSettings,
    blocks,
    keys: entries,
    bytes,
    fileBytes,
    encrypted: decryption.isEncrypted,
  };
}

async function openFile(path: string): Promise<FileHandle> {
  try {
    return await open(path, "r");
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") {
      throw new CommandFailed(`no such file: ${path}`, { cause: error });
    }
    throw unreadable(path, error);
  }
}

/** What is in `path`, or comes through it, in order. Each piece is the reader's only until it asks for the next one. */
async function* bytesOf(path: string): AsyncGenerator<Uint8Array> {
  if (isStandardInput(path)) {
    for await (const chunk of process.stdin) yield chunk;
    return;
  }
  const file = await openFile(path);
  try {
    const buffer = Buffer.allocUnsafeSlow(READ_BYTES);
    for (;;) {
      // From where it stands: a pipe knows no other place.
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null).catch((error: unknown) => {
        throw unreadable(path, error);
      });
      if (bytesRead === 0) return;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await file.close();
  }
}

function unreadable(path: string, error: unknown): CommandFailed {
  const reason = error instanceof Error ? error.message : String(error);
  return new CommandFailed(`${path} cannot be read: ${reason}`, { cause: error });
}

function faultText(path: string, fault: BackupFault): string {
  switch (fault.kind) {
    case "not-a-backup":
      return `${path} is not a Crema backup: ${fault.message}`;
    case "newer-format":
      return `${path} was written by a newer version of Crema: ${fault.message}`;
    case "damaged": {
      const where = fault.shard === null ? "" : `, in shard ${fault.shard}`;
      return `${path} is damaged at byte ${fault.offset}${where}: ${fault.message}`;
    }
  }
}
