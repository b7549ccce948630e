/**
 * ACL selectors are further sets of rules beside the root rules of a user. One set must allow a whole request, so the command of one set
 * never combines with the keys of another. The methods of a user answer for its root rules only: a check that ignores selectors refuses
 * too much, and never allows too much.
 */

/** Root rules, with the selectors beside them. */
export interface WithSelectors<Rules> {
  readonly selectors?: readonly Rules[];
}

/** Whether `allows` is true of the root rules of `user`, or of one of its selectors. */
export function someRules<Rules>(
  user: NoInfer<Rules> & WithSelectors<Rules>,
  allows: (rules: Rules) => boolean,
): boolean {
  return allows(user) || user.selectors?.some(allows) === true;
}
