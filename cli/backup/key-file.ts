/**
 * The keys of encrypted backups: a file like the secret of a cluster. Its first key encrypts, and all of them open, so a new key above the old
 * ones leaves old backups readable.
 */
import { readFile } from "node:fs/promises";
import { KeyRing } from "../../src/net/secret/key-ring.ts";
import { warnIfOthersRead } from "../../src/run/followed-files.ts";
import { CommandFailed } from "../command-failed.ts";
import type { CommandArguments, CommandFlag } from "../operator/command.ts";

export const KEY_FILE_FLAG: CommandFlag = {
  name: "key-file",
  meaning: "the key of an encrypted backup, as 'crema secret' makes it; also CREMA_BACKUP_KEY_FILE",
  placeholder: "file",
};

export interface BackupKeys {
  /** Where they were read from, for messages. */
  readonly path: string;
  /** The keys that backups are encrypted with; the first one for new ones. */
  readonly keys: readonly [Buffer, ...Buffer[]];
}

/** null: backups are not encrypted. Throws `CommandFailed` if a key file is named that is none. */
export async function keysOf({ flags }: CommandArguments): Promise<BackupKeys | null> {
  const path = flags["key-file"] ?? process.env.CREMA_BACKUP_KEY_FILE;
  if (!path) return null;
  const ring = await readRing(path);
  const [first, ...others] = ring.keys.map(({ backup }) => backup);
  if (ring.opensPlain || first === undefined)
    throw new CommandFailed(`the key file ${path} says 'plain': it can only have keys`);
  return { path, keys: [first, ...others] };
}

async function readRing(path: string): Promise<KeyRing> {
  try {
    await warnIfOthersRead(path, (_level, warning) => process.stderr.write(`crema: ${warning}\n`));
    return KeyRing.parse(await readFile(path));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CommandFailed(`the key file ${path} cannot be used: ${reason}`, { cause: error });
  }
}
