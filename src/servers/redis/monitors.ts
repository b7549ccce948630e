/** The clients that watch with MONITOR what others ask of this node. A watcher that does not read is closed, like any who listens. */
import type { CommandFacts } from "../../execution/commands/command-facts.ts";
import type { PushLine } from "./messages/push-line.ts";

export interface Watcher {
  listening(): { readonly line: Pick<PushLine, "push"> };
}

/** What is told of a request. */
export interface WatchedRequest {
  readonly args: readonly string[];
  readonly spec: CommandFacts & {
    readonly subcommands?: () => Readonly<Record<string, { readonly isAdmin?: boolean }>>;
  };
  readonly client: { readonly database: number; readonly connection: { readonly remoteAddress: string } };
}

/** Of one line; the rest is counted. */
const LINE_LENGTH_MAX = 64 * 1024;

/** As Redis quotes them. */
const ESCAPES: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  '"': '\\"',
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};

export class Monitors {
  readonly #clients = new Set<Watcher>();

  /** Every request asks. */
  get size(): number {
    return this.#clients.size;
  }

  has(client: Watcher): boolean {
    return this.#clients.has(client);
  }

  add(client: Watcher): void {
    this.#clients.add(client);
  }

  delete(client: Watcher): void {
    this.#clients.delete(client);
  }

  /** Tells them of a request, which is being carried out. What administers the server stays between it and who asked. */
  tell({ spec, args, client }: WatchedRequest, wallMs: number): void {
    const member = spec.subcommands?.()[args[1]?.toLowerCase() ?? ""];
    if (member?.isAdmin ?? spec.flags.includes("admin")) return;
    this.#tell(spec.redact?.(args) ?? args, client.database, client.connection.remoteAddress, wallMs);
  }

  /** Tells them of a command of a script. */
  tellScripted(args: readonly string[], database: number, wallMs: number): void {
    this.#tell(args, database, "lua", wallMs);
  }

  #tell(args: readonly string[], database: number, from: string, wallMs: number): void {
    const line = `+${(wallMs / 1_000).toFixed(6)} [${database} ${from}]${quoted(args)}\r\n`;
    for (const watcher of this.#clients) watcher.listening().line.push(line);
  }
}

function quoted(args: readonly string[]): string {
  let text = "";
  for (const [at, arg] of args.entries()) {
    const room = LINE_LENGTH_MAX - text.length;
    if (room <= 0) return `${text} ... (${args.length - at} more arguments)`;
    // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what has to be made visible
    const shown = arg.slice(0, room).replace(/[\\"\x00-\x1f\x7f-\xff]/g, escaped);
    text += ` "${shown}${arg.length > room ? `... (${arg.length - room} more bytes)` : ""}"`;
  }
  return text;
}

function escaped(char: string): string {
  return ESCAPES[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
