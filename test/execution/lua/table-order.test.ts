/** A table that switches from a `Map` to linked fields keeps the order of a `Map`, also for walks that are under way. */
import { expect, it } from "vitest";
import { LinkedFields } from "../../../src/execution/lua/runtime/linked-fields.ts";
import { TableWalk } from "../../../src/execution/lua/runtime/table-walk.ts";
import { LuaTable } from "../../../src/execution/lua/runtime/value.ts";
import { Random } from "../../../src/foundation/base/random.ts";

const LONG = "x".repeat(16_383);

it.each([0, 3])("a table with %i long keys is walked like a Map while fields come and go", (longKeys) => {
  const keys = Array.from({ length: 60 }, (_, at) => (at < longKeys ? LONG : "k") + at);
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Random(0, seed);
    const [table, model] = [new LuaTable(), new Map<string, number>()];
    const begin = () => ({ walk: new TableWalk(table), entries: null as Iterator<[string, number]> | null });
    const walks = [begin(), begin(), begin()];
    for (let step = 0; step < 1_500; step++) {
      const key = keys[random.nextBelow(keys.length)] as string;
      const choice = random.nextBelow(10);
      if (choice < 4) {
        table.set(key, step);
        model.set(key, step);
      } else if (choice < 6) {
        table.set(key, undefined);
        model.delete(key);
      } else {
        const at = random.nextBelow(walks.length);
        const open = walks[at] as ReturnType<typeof begin>;
        open.entries ??= model.entries();
        const { done, value } = open.entries.next();
        if (open.walk.advance() === done || open.walk.key !== value?.[0] || open.walk.value !== value?.[1])
          expect.fail(`seed ${seed} differs at step ${step}`);
        if (done) walks[at] = begin();
      }
      if (table.get(key) !== model.get(key)) expect.fail(`seed ${seed} reads wrongly at step ${step}`);
    }
    expect(table.fields).toBeInstanceOf(LinkedFields);
  }
});
