/** Which rules can be stored as text, in an ACL file or for other members. */
import { credentialLines } from "../../foundation/encoding/credential-lines.ts";

/** Whether `word` is read back unchanged at the end of a line of an ACL file. */
export function survivesSaving(word: string): boolean {
  return !/[ \t]/.test(word) && credentialLines(Buffer.from(word, "latin1"))[0]?.text === word;
}
