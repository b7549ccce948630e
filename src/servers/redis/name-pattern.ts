/** The few glob forms that make sense for names of settings and commands: `*` and `?`, in any case. */
import { Glob } from "../../foundation/base/glob.ts";

export function isNamePattern(text: string): boolean {
  return /[*?]/.test(text);
}

export function namePattern(text: string): (name: string) => boolean {
  const glob = new Glob(text.toLowerCase().replace(/[[\\]/g, "\\$&"));
  return (name) => glob.matches(name.toLowerCase());
}
