/** A member adds or removes a placement rule for the keys of some Redis clients. The cluster refuses that if it would move a key. */
import { CremaError } from "../../foundation/base/errors.ts";
import { drawMember, type Fault } from "../faults/fault.ts";
import { KEY_PREFIXES } from "../redis/private-keys.ts";

export const RULE_CHANGE: Fault = {
  kind: "rule-change",
  inject(tools) {
    const life = drawMember(tools);
    if (life === null) return null;
    const { placement } = life.node;
    // Half of the patterns match no key, so that changes succeed late in a run too.
    const pattern = `redis-${tools.random.nextBelow(2 * KEY_PREFIXES)}:*:`;
    const action = placement.list().includes(pattern) ? "remove" : "add";
    placement.change(action, pattern, "by the simulator").catch((error: unknown) => {
      // Another member may have removed the rule.
      if (!(error instanceof CremaError || error instanceof RangeError)) throw error;
    });
    return `${action} ${pattern}, requested through ${life.name}`;
  },
};
