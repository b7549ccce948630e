import type { CommandContext } from "../../../execution/commands/command-context.ts";
import { KEYS_AT_ONCE_MAX, keysOf } from "../../../execution/commands/command-facts.ts";
import type { ReplyForm } from "../../../execution/commands/replies/reply-forms.ts";
import { SELECT } from "../../../execution/commands/server/select.ts";
import { refusalOfMember } from "../../../execution/commands/subcommands.ts";
import type { LongArguments } from "../../../execution/resp/long-arguments.ts";
import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { CommandEntry, ServerCommand } from "../command-table.ts";

/** The commands are held in memory, and started in one turn of the event loop. */
const COMMANDS_MAX = 250_000;
const ARGUMENTS_MAX = 2_500_000;
const BYTES_MAX = 256 * 1024 * 1024;

/** The answer to a command that waits for EXEC. It counts as a command only then. */
export const queuedForm: ReplyForm = (writer) => writer.simple("QUEUED");

export interface QueuedCommand {
  readonly entry: CommandEntry;
  readonly args: readonly string[];
  readonly longArguments: LongArguments | null;
  readonly database: number;
}

export class Transaction {
  /** The one that the next command concerns. */
  database: number;
  #commands: QueuedCommand[] = [];
  #arguments = 0;
  #bytes = 0;
  #longBytes = 0;
  #isSpoilt = false;

  constructor(database: number) {
    this.database = database;
  }

  /** In the order in which they came. */
  get commands(): readonly QueuedCommand[] {
    return this.#commands;
  }

  /** The size of the arguments that are kept. */
  get bytes(): number {
    return this.#isSpoilt ? 0 : this.#bytes;
  }

  /** Something was refused: EXEC must carry out nothing. */
  get isSpoilt(): boolean {
    return this.#isSpoilt;
  }

  spoil(): void {
    this.#isSpoilt = true;
    this.#commands = [];
  }

  /** Whether EXEC has to come before a command is carried out. What is no command answers for itself, and spoils the rest. */
  holdsBack({ spec, index }: CommandEntry): boolean {
    if (index < 0) this.spoil();
    return index >= 0 && spec.skipsMultiQueue !== true;
  }

  /** Keeps what `request` asks for, or refuses it. */
  queue(
    request: CommandContext,
    entry: CommandEntry,
    argumentBytes: number,
    longArguments: LongArguments | null,
  ): void {
    const { args } = request;
    const { database } = this;
    this.#arguments += args.length;
    this.#bytes += argumentBytes;
    if (longArguments !== null) for (const { length } of longArguments.values()) this.#longBytes += length;
    const refusal = this.#limitOf(request) ?? refusalOfArguments(entry.spec, args);
    if (refusal !== null) {
      this.spoil();
      request.refuse(refusal);
      return;
    }
    if (!this.#isSpoilt) this.#commands.push({ entry, args, longArguments, database });
    if (entry.spec.name === SELECT.name) this.database = Number(args[1]);
    request.answer(queuedForm, null);
  }

  #limitOf({ spec, args }: CommandContext): string | null {
    if (spec.firstKey > 0 && args.length > KEYS_AT_ONCE_MAX && keysOf(spec, args).count > KEYS_AT_ONCE_MAX)
      return `ERR a command in a transaction may have at most ${KEYS_AT_ONCE_MAX} keys`;
    if (this.#commands.length >= COMMANDS_MAX)
      return `ERR a transaction may have at most ${COMMANDS_MAX} commands`;
    if (this.#arguments > ARGUMENTS_MAX)
      return `ERR the commands of a transaction may have at most ${ARGUMENTS_MAX} arguments in total`;
    const bytesMax = BYTES_MAX + Math.min(this.#longBytes, STRING_BYTES_MAX);
    if (this.#bytes > bytesMax)
      return `ERR the commands of a transaction may have at most ${bytesMax} bytes in total`;
    return null;
  }
}

function refusalOfArguments(
  { name, subcommands, refusedInMulti }: ServerCommand,
  args: readonly string[],
): string | null {
  const isMember = subcommands !== undefined && args.length > 1;
  return (isMember ? refusalOfMember(name, subcommands(), args) : null) ?? refusedInMulti?.(args) ?? null;
}
