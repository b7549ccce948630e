/**
 * The tags of a load below cluster version 3, where an invalidation by release 0.2.0 does not remove the guard with its key. So the guard is
 * registered too, and the value is stored on condition that the marks are unchanged.
 */
import {
  guardKeyOf,
  TAG_MARK_MS,
  TAG_MARK_PREFIX,
  TAG_RECORD_PREFIX,
} from "../../../foundation/base/computed-keys.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import { stepAt, versionAt } from "../computed/load-requests.ts";
import { LoadTags } from "../computed/tags.ts";

export class MarkComparingTags extends LoadTags {
  override stepsFor(isMiss: boolean): TransactionStep[] {
    return [...this.tags].flatMap((tag) => {
      const record = this.locate(TAG_RECORD_PREFIX, tag);
      const unlisted = stepAt(record, { type: "call", args: ["ZREM", record.key, guardKeyOf(this.key)] });
      return [unlisted, isMiss ? this.registration(tag) : this.registration(tag, [this.key])];
    });
  }

  protected override async registerEarly(tag: string): Promise<void> {
    await this.requests.transact([this.registration(tag)]);
    await this.ageOf(tag);
  }

  protected override registration(tag: string, keys = [this.key, guardKeyOf(this.key)]): TransactionStep {
    return super.registration(tag, keys);
  }

  /** Also adds the version of the mark to the conditions. */
  protected override async ageOf(tag: string): Promise<number> {
    const mark = this.locate(TAG_MARK_PREFIX, tag);
    const stored = await this.requests.lookUp(mark);
    this.conditions.push(versionAt(mark, stored?.version ?? 0));
    return stored === null ? TAG_MARK_MS : TAG_MARK_MS - (stored.ttlMs ?? TAG_MARK_MS);
  }
}
