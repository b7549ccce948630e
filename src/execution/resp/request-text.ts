// @public

/** A request as clients send it, and as Redis sends its writes to replicas. Binary strings in and out. */
export function requestText(args: readonly string[]): string {
  let text = `*${args.length}\r\n`;
  for (const arg of args) text += `$${arg.length}\r\n${arg}\r\n`;
  return text;
}
