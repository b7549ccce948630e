/**
 * The two kinds of XREAD and XREADGROUP: a page, and a whole read. The spelling of the command's name tells them apart, because it is kept
 * wherever the arguments are, as in a blocked call, and replicas of every cluster version accept it.
 */

/** The limits at which a page ends. */
export const STREAM_PAGE = Object.freeze({ entriesMax: 10_000, bytesMax: 8 * 1024 * 1024 });

const WHOLE_READ = "xRead";
const WHOLE_GROUP_READ = "xReadGroup";

/** Returns the arguments of an XREAD or XREADGROUP as those of a whole read. */
export function asWholeRead(args: readonly string[]): readonly string[] {
  return args.with(0, args[0]?.length === WHOLE_READ.length ? WHOLE_READ : WHOLE_GROUP_READ);
}

export function isWholeRead([name]: readonly string[]): boolean {
  return name === WHOLE_READ || name === WHOLE_GROUP_READ;
}

/** Returns the arguments of any command, with a whole read turned into a page. */
export function asPageRead(args: readonly string[]): readonly string[] {
  return isWholeRead(args) ? args.with(0, (args[0] as string).toUpperCase()) : args;
}
