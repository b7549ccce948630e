import { hash } from "node:crypto";

/** Returns the name that Redis gives the script in the binary string `source`. */
export const sha1 = (source: string): string => hash("sha1", Buffer.from(source, "latin1"));
