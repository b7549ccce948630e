/** What every parser must do with any input: return, or throw its documented error, in time proportional to the input. */
import { inspect } from "node:util";

const IS_TIMED = process.env.CREMA_FUZZ_TIMED === "1";
/** Generous, because other programs and the garbage collector share the processor. */
const MS_FREE = 1_000;
const MS_PER_BYTE = 0.005;

type ErrorType = abstract new (...args: never[]) => unknown;

export function shown(input: string): string {
  return `${input.length} bytes, ${inspect(input, { maxStringLength: 700 })}`;
}

/** Runs `work`. In a long run, throws if that took more processor time than `msMax` returns afterwards. */
export function timed<T>(what: () => string, msMax: () => number, work: () => T): T {
  if (!IS_TIMED) return work();
  const before = process.cpuUsage();
  const result = work();
  const ms = process.cpuUsage(before).user / 1_000;
  if (ms > msMax()) throw new Error(`${Math.round(ms)} ms for ${what()}`);
  return result;
}

/** The result of `parse`; undefined if it has thrown a `documented` error. */
export function survives<T>(
  name: string,
  input: string,
  documented: ErrorType | null,
  parse: () => T,
): T | undefined {
  return timed(
    () => `${name} of ${shown(input)}`,
    () => MS_FREE + input.length * MS_PER_BYTE,
    () => {
      try {
        return parse();
      } catch (cause) {
        if (documented !== null && cause instanceof documented) return undefined;
        throw new Error(`${name} throws for ${shown(input)}`, { cause });
      }
    },
  );
}
