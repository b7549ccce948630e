/** Encrypts whole objects in the format of encrypted backup files. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { KeyMismatch } from "../backup/archive/key-mismatch.ts";
import { CLAIMS } from "../backup/archive/layout.ts";
import {
  BACKUP_MAGIC,
  CRC_BYTES,
  checkedBackupFormat,
  HEADER_START_BYTES,
} from "../backup/format/backup-codec.ts";
import { HistoryDamage } from "../backup/history/restore-point.ts";
import type { ObjectStore } from "../backup/object-store.ts";
import { FrameSplitter, openFrame } from "../changes/format/change-frame.ts";
import {
  CHUNK_BYTES_MAX,
  CHUNK_HEAD_BYTES,
  CHUNK_OVERHEAD_BYTES,
  ChunkOpener,
  ChunkSealer,
  HEADER_BODY_BYTES,
  readChunkHead,
} from "./backup-cipher.ts";

const HEADER_BYTES = HEADER_START_BYTES + HEADER_BODY_BYTES + CRC_BYTES;
/** Chunks to encrypt or decrypt in one turn. Longer turns would make the writer of the backup count as a slow member. */
const CHUNKS_PER_TURN = 4;

let lastTurn: Promise<void> = Promise.resolve();

/** Resolves in a turn that no other object gets, because a restore decrypts several at once. */
function ownTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => nextTurn());
  return lastTurn;
}

/** The first of `keys` encrypts, and all decrypt. Without keys, objects are stored as they are, and encrypted ones are refused. */
export function encryptedStore(store: ObjectStore, keys: readonly Buffer[]): ObjectStore {
  const [key] = keys;
  // Claims hold no data, and must be readable by a writer with another key.
  const isClaim = (name: string): boolean => name.startsWith(`${CLAIMS}/`);
  const sealed = async (name: string, bytes: Uint8Array): Promise<Uint8Array> =>
    key === undefined || isClaim(name) ? bytes : encryptObject(bytes, key);
  return {
    put: async (name, bytes) => store.put(name, await sealed(name, bytes)),
    create: async (name, bytes) => store.create(name, await sealed(name, bytes)),
    async get(name, accepts) {
      const bytes = await store.get(name);
      if (bytes === null || isClaim(name)) return bytes;
      return decryptObject(name, bytes, accepts === "current-key" ? keys.slice(0, 1) : keys);
    },
    describe: (folder) => store.describe(folder),
    list: (folder, after) => store.list(folder, after),
    delete: (folder, names) => store.delete(folder, names),
  };
}

export async function encryptObject(bytes: Uint8Array, key: Buffer): Promise<Uint8Array> {
  const sealer = new ChunkSealer(key);
  const count = Math.max(1, Math.ceil(bytes.length / CHUNK_BYTES_MAX));
  const sealed = Buffer.allocUnsafe(HEADER_BYTES + bytes.length + count * CHUNK_OVERHEAD_BYTES);
  sealed.set(sealer.header);
  for (let at = 0; at < count; at++) {
    if (at > 0 && at % CHUNKS_PER_TURN === 0) await ownTurn();
    const content = bytes.subarray(at * CHUNK_BYTES_MAX, (at + 1) * CHUNK_BYTES_MAX);
    sealed.set(
      sealer.seal(content, at, at === count - 1),
      HEADER_BYTES + at * (CHUNK_BYTES_MAX + CHUNK_OVERHEAD_BYTES),
    );
  }
  return sealed;
}

/** Rejects with {@link HistoryDamage} or {@link KeyMismatch}. */
export async function decryptObject(
  name: string,
  stored: Uint8Array,
  keys: readonly Buffer[],
): Promise<Uint8Array> {
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const isEncrypted = bytes.subarray(0, BACKUP_MAGIC.length).equals(BACKUP_MAGIC);
  if (keys.length === 0) {
    if (isEncrypted) throw new KeyMismatch(`${name} is encrypted, and no key file was given`, false);
    return bytes;
  }
  if (!isEncrypted && passes(() => openFrame(new FrameSplitter().push(bytes)[0] ?? bytes)))
    throw new KeyMismatch(
      `${name} is not encrypted, so its origin cannot be verified; omit the key file if you trust it`,
      true,
    );
  const damage = () => new HistoryDamage(`${name} is truncated or modified`);
  if (bytes.length < HEADER_BYTES || !passes(() => checkedBackupFormat(bytes.subarray(0, HEADER_BYTES))))
    throw damage();
  const opener = ChunkOpener.find(bytes.subarray(HEADER_START_BYTES, HEADER_BYTES - CRC_BYTES), keys);
  if (opener === null)
    throw new KeyMismatch(`${name} was encrypted with a key that is not in the key file`, true);
  const opened = Buffer.allocUnsafe(bytes.length);
  for (let rest = bytes.subarray(HEADER_BYTES), at = 0, length = 0; ; at++) {
    if (at > 0 && at % CHUNKS_PER_TURN === 0) await ownTurn();
    const head = rest.length < CHUNK_HEAD_BYTES ? null : readChunkHead(rest);
    const end = CHUNK_HEAD_BYTES + (head?.sealedBytes ?? 0);
    if (head === null || rest.length < end) throw damage();
    const sealed = rest.subarray(CHUNK_HEAD_BYTES, end);
    const chunk = opener.open(rest.subarray(0, CHUNK_HEAD_BYTES), sealed, at);
    if (chunk === null) throw damage();
    opened.set(chunk, length);
    length += chunk.length;
    if (head.last) return opened.subarray(0, length);
    rest = rest.subarray(end);
  }
}

function passes(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}
