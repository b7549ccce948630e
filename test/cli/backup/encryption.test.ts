/**
 * The envelope of encrypted backups, over bytes of any kind: what comes out is what went in, or an error.
 */
import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import type { BackupSink } from "../../../cli/backup/backup-sink.ts";
import { Decryption } from "../../../cli/backup/decryption.ts";
import { EncryptingSink } from "../../../cli/backup/encrypting-sink.ts";
import type { BackupKeys } from "../../../cli/backup/key-file.ts";
import { CommandFailed } from "../../../cli/command-failed.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { KeyRing } from "../../../src/network/net/secret/key-ring.ts";
import { BackupFault } from "../../../src/streams/backup/format/backup-reader.ts";
import { ChunkSealer } from "../../../src/streams/buckets/backup-cipher.ts";

const CHUNK = 64 * 1024;
const HEADER = 64;
const OVERHEAD = 33;

/** Keeps what is written, and everything that was ever written. */
class MemorySink implements BackupSink {
  bytes = Buffer.alloc(0);
  isCommitted = false;

  get length(): number {
    return this.bytes.length;
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.bytes = Buffer.concat([this.bytes, bytes]);
  }

  async commit(): Promise<void> {
    this.isCommitted = true;
  }

  async close(): Promise<void> {}
}

const keysOf = (...keys: [Buffer, ...Buffer[]]): BackupKeys => ({ path: "backup.key", keys });
const [KEY, OLD_KEY] = [randomBytes(32), randomBytes(32)];
const KEYS = keysOf(KEY);

/** Made once, by the first program that could. */
const EARLIER = [
  "Q1JFTUFCQUsAAgAwvaMv8CzP9EDq8DmdaJhLi02J1LmpXXKujEKLCysRsYKGlNlwv4nNH553hM7NKDc9oCzj5gAAAAAMAAAAAAAA",
  "AAAAAAAAI0BAv6hjswJ5o8JK8Q8k+qENxYVBJ/oOkXiKZAEAAAANAAAAAAAAAAAAAAABeUV00+5lXG+5FL7kLEiG8CfhrRvItYCP",
  "LhoD7+A=",
].join("");

async function encrypted(sections: readonly Uint8Array[], keys = KEYS): Promise<Buffer> {
  const memory = new MemorySink();
  const sink = new EncryptingSink(memory, keys);
  for (const section of sections) await sink.write(section);
  await sink.commit();
  expect(memory.isCommitted).toBe(true);
  return memory.bytes;
}

/** A file of two short chunks, which a reader must accept like full ones. */
function inTwoChunks(content: Uint8Array): Buffer {
  const sealer = new ChunkSealer(KEY);
  const first = sealer.seal(content.subarray(0, 100), 0, false);
  return Buffer.concat([sealer.header, first, sealer.seal(content.subarray(100), 1, true)]);
}

/** What comes out of `file`, in pieces of `pieceBytes`, and what stopped it. */
function decrypted(
  file: Uint8Array,
  keys: BackupKeys | null = KEYS,
  pieceBytes = file.length || 1,
): { readonly content: Buffer; readonly error: unknown } {
  const decryption = new Decryption("a.crema", keys);
  const content: Uint8Array[] = [];
  let error: unknown = null;
  try {
    for (let at = 0; at < file.length; at += pieceBytes)
      content.push(...decryption.push(file.subarray(at, at + pieceBytes)));
    decryption.finish();
  } catch (thrown) {
    error = thrown;
  }
  return { content: Buffer.concat(content), error };
}

/** Nothing but an unchanged beginning of `content` comes out of `file`, and then an error. */
function expectDamage(file: Uint8Array, content: Buffer, what: string): void {
  const found = decrypted(file, KEYS, 50_000);
  expect(found.error, what).toBeInstanceOf(BackupFault);
  expect(content.subarray(0, found.content.length).equals(found.content), what).toBe(true);
}

/** Where the chunks of `file` lie. */
function chunksOf(file: Buffer): Buffer[] {
  const chunks: Buffer[] = [];
  for (let at = HEADER; at < file.length;) {
    const end = at + OVERHEAD + file.readUInt32BE(at + 1);
    chunks.push(file.subarray(at, end));
    at = end;
  }
  return chunks;
}

describe("an encrypted backup", () => {
  it("of an earlier program is opened by the same line of a key file", () => {
    const [key] = KeyRing.parse("5a".repeat(32)).keys;
    if (key === undefined) throw new Error("there is a key");
    const { content, error } = decrypted(Buffer.from(EARLIER, "base64"), keysOf(key.backup));
    expect(error).toBeNull();
    expect(content.toString()).toBe("a backup of release 0.2.0");
  });

  it("holds what was written, of any length and in any pieces", async () => {
    const random = new Random(20, 27);
    const lengths = [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 3 * CHUNK + 17];
    for (let round = 0; round < 40; round++) lengths.push(random.nextBelow(4 * CHUNK));
    for (const length of lengths) {
      const content = randomBytes(length);
      const cut = random.nextBelow(length + 1);
      const file = await encrypted([content.subarray(0, cut), content.subarray(cut)]);
      const found = decrypted(file, KEYS, random.nextBetween(1, 2 * CHUNK));
      expect(found.error, `${length} bytes`).toBeNull();
      expect(found.content.equals(content), `${length} bytes`).toBe(true);
    }
  });

  it("is not restored after any bit of it was changed", async () => {
    const content = randomBytes(150);
    const file = inTwoChunks(content);
    for (let bit = 0; bit < file.length * 8; bit++) {
      const changed = Buffer.from(file);
      changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      const found = decrypted(changed);
      // Another beginning, or another format: the reader of backups refuses that.
      if (bit < 10 * 8 && found.error === null) expect(found.content).toEqual(changed);
      else if (changed.readUInt16BE(8) === 3) expect(String(found.error)).toContain("is not encrypted");
      else {
        expect(found.error, `bit ${bit}`).toBeInstanceOf(BackupFault);
        expect(content.subarray(0, found.content.length)).toEqual(found.content);
      }
    }
  });

  it("is not whole after any cut, nor with anything behind it", async () => {
    const content = randomBytes(150);
    const file = inTwoChunks(content);
    for (let length = 0; length < file.length; length++)
      expectDamage(file.subarray(0, length), content, `the first ${length} bytes`);
    expectDamage(Buffer.concat([file, Buffer.alloc(1)]), content, "a byte more");
    expectDamage(Buffer.concat([file, file]), content, "twice");
  });

  it("misses no chunk, and takes none from elsewhere", async () => {
    const content = randomBytes(4 * CHUNK + 1);
    const file = await encrypted([content]);
    const others = chunksOf(await encrypted([content]));
    const chunks = chunksOf(file);
    expect(chunks.length).toBe(5);
    const join = (parts: readonly Buffer[]) => Buffer.concat([file.subarray(0, HEADER), ...parts]);
    expect(join(chunks).equals(file)).toBe(true);
    for (const [at, chunk] of chunks.entries()) {
      expectDamage(join(chunks.toSpliced(at, 1)), content, `without chunk ${at}`);
      expectDamage(join(chunks.toSpliced(at, 0, chunk)), content, `chunk ${at} twice`);
      expectDamage(join(chunks.with(at, others[at] as Buffer)), content, `chunk ${at} of another file`);
      const next = chunks[at + 1];
      if (next !== undefined)
        expectDamage(join(chunks.with(at, next).with(at + 1, chunk)), content, `chunk ${at} swapped`);
    }
  });

  it("never uses a nonce twice", async () => {
    const chunks = chunksOf(await encrypted([randomBytes(6 * CHUNK)]));
    const nonces = chunks.map((chunk) => chunk.toString("hex", 5, 17));
    expect(nonces.length).toBeGreaterThan(5);
    expect(new Set(nonces).size).toBe(nonces.length);
  });

  it("is opened by any key of the key file, and written with the first", async () => {
    const content = randomBytes(100);
    const old = await encrypted([content], keysOf(OLD_KEY));
    const both = keysOf(KEY, OLD_KEY);
    expect(decrypted(old, both)).toEqual({ content, error: null });
    expect(decrypted(await encrypted([content], both))).toEqual({ content, error: null });
    const { error } = decrypted(old);
    expect(error).toBeInstanceOf(CommandFailed);
    expect(String(error)).toContain("a.crema was encrypted with a key that is not in backup.key");
  });
});
