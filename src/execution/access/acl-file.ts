/**
 * Users as Redis keeps them in a file: `user app on >secret ~app:* +@read`, one a line. Beside what Redis takes, comments are allowed.
 */

import { type CredentialLine, credentialLines } from "../../foundation/encoding/credential-lines.ts";
import type { Rights } from "./rights.ts";
import { RULE_ERRORS } from "./rule-error.ts";
import { isQuotable } from "./rule-text.ts";
import { User } from "./user.ts";
import { applyRules } from "./users.ts";

export interface AclFile {
  readonly users: readonly User[];
  /** Why the file cannot be used, one text for each line that is wrong. They show no password. */
  readonly errors: readonly string[];
}

/** Reads the bytes of a file, or a binary string. */
export function parseAclFile(content: Uint8Array | string, rights: Rights): AclFile {
  const users = new Map<string, User>();
  const errors: string[] = [];
  const bytes = typeof content === "string" ? Buffer.from(content, "latin1") : content;
  let lines: readonly CredentialLine[];
  try {
    lines = credentialLines(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { users: [], errors: [error.message] };
  }
  for (const { number, text } of lines) {
    // A # that stands alone begins a comment; with a word attached it is the hash of a password.
    const words = text
      .replace(/[ \t]#([ \t].*)?$/s, "")
      .split(/[ \t]+/)
      .filter((word) => word !== "");
    const error = readUser(words, users, rights);
    if (error !== null) errors.push(`line ${number}: ${error}`);
  }
  return { users: [...users.values()], errors };
}

/** What {@link parseAclFile} reads as the same users. */
export function formatAclFile(users: readonly User[]): string {
  return users.map((user) => `${user}\n`).join("");
}

/** Adds the user that a line describes to `users`, or says why it cannot be. */
function readUser(
  [keyword, name, ...rules]: readonly string[],
  users: Map<string, User>,
  rights: Rights,
): string | null {
  if (keyword !== "user" || name === undefined) return "should begin with the word user and a name";
  if (users.has(name)) return `duplicate user '${name}'`;
  const user = new User(name, rights);
  users.set(name, user);
  const refusal = applyRules(user, rules);
  if (refusal === null) return null;
  const { rule, index, error } = refusal;
  const shown = isQuotable(rule) ? ` '${rule}'` : "";
  const isBareWord = error === RULE_ERRORS.syntax && shown === "" && !rule.startsWith("(");
  return `word ${index + 3}${shown}: ${isBareWord ? "not a rule; a password begins with >" : error}`;
}
