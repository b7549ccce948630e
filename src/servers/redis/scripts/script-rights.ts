/** Encodes what a user may do in a script, for the log entry that runs it. */

import type { RuleSet } from "../../../execution/access/rule-set.ts";
import type { User } from "../../../execution/access/user.ts";
import { scriptCommandNames } from "../../../execution/scripts/script-commands.ts";
import { describeRights, withSelectors } from "../../../execution/scripts/script-rights.ts";

/** The last encoding for each set of rules, and the rules that it was made from. */
const encoded = new WeakMap<RuleSet, { readonly source: string; readonly text: string }>();

/** Empty for a user who may do everything. */
export function rightsInScripts(user: User): string {
  if (user.isUnrestricted) return "";
  const root = encodeRules(user);
  return user.selectors.length === 0 ? root : withSelectors(root, user.selectors.map(encodeRules));
}

function encodeRules(rules: RuleSet): string {
  const { keyRules, channelRules } = rules;
  const source = `${keyRules} ${channelRules} ${rules.commandRules}`;
  const known = encoded.get(rules);
  if (known?.source === source) return known.text;
  const forbidden = scriptCommandNames().filter((name) => !rules.mayRunWhole(name));
  const exceptions = forbidden.flatMap((name) => rules.allowedPartsOf(name));
  const text = describeRights({ keyRules, channelRules, forbidden, exceptions });
  encoded.set(rules, { source, text });
  return text;
}
