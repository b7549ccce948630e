/** The bytes that user names and rules may contain. They are binary strings, in which `\s` and `trim()` would also match the byte A0 of UTF-8. */

export function hasSpace(binary: string): boolean {
  return /[ \t-\r]/.test(binary);
}

export function isUserName(name: string): boolean {
  return !hasSpace(name) && !name.includes("\0");
}

/** Whether an error message may quote `rule`. A word without one of these signs may be a password, also within a selector. */
export function isQuotable(rule: string): boolean {
  return rule.split(/[ \t-\r]/).every((word) => /^\(?[-+~%&]/.test(word));
}
