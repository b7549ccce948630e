import { SCRIPT_BYTES_MAX } from "../../base/limits.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";
import { compileSteps } from "../metering/prices.ts";

/** Makes a script known without running it. Reply: null, or a fault when it is none. Needs `SINCE.scripts`. */
export interface LoadScriptCommand {
  readonly type: "load-script";
  /** SHA-1 of the source, in lower case. */
  readonly name: string;
  readonly source: string;
}

const LOAD_SCRIPT = 45;

export const loadScriptCommand: CommandSpec<LoadScriptCommand> = {
  type: "load-script",
  tags: [LOAD_SCRIPT],
  applied: "once",
  write(writer, { name, source }) {
    writer.u8(LOAD_SCRIPT);
    writer.latin1(name);
    writer.latin1(source);
  },
  read: (reader) => ({ type: "load-script", name: reader.latin1(), source: reader.latin1(SCRIPT_BYTES_MAX) }),
  carry: ({ source }, payload) => payload.value(source),
  growth: neverGrows,
  price: ({ scripts }, { name, source }) => (scripts.has(name) ? 0 : compileSteps(source)),
  apply({ scripts, runner, entryMeter }, { name, source }) {
    const fault = runner.check(name, source, entryMeter.limits !== null);
    if (fault === null) scripts.add(name, source);
    return fault;
  },
};
