/** All commands about transactions, one per line. No transaction can hold them. */

export { pipelineOp } from "./batch-part.ts";
export { stageOp } from "./stage-op.ts";
export { transactionOp } from "./transaction.ts";
export {
  askOp,
  commitOp,
  decideOp,
  endOp,
  forgetOp,
  prepareOp,
} from "./two-phase-ops.ts";
