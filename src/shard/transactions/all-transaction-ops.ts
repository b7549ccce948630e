/** All commands about transactions, one per line. No transaction can hold them. */

export { transactionCommand } from "./transaction.ts";
export {
  askCommand,
  commitCommand,
  decideCommand,
  endCommand,
  forgetCommand,
  prepareCommand,
} from "./two-phase-ops.ts";
