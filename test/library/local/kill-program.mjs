/** A fixed sequence of writes. As a program, it applies them to a directory from a given step on, and prints each that returned. */
import { writeSync } from "node:fs";
import { LocalStore } from "../../../lib/local.js";

export function applyStep(store, step) {
  const key = `key:${(step * 7_919) % 400}`;
  const value = `${step},`.repeat(step % 397 === 0 ? 20_000 : 1 + (step % 90));
  const writes = [
    () => store.set(key, value),
    () =>
      store.setMany([
        [key, value],
        [`${key}:twin`, value],
      ]),
    () => store.list("list").push(String(step)),
    () => store.session("session").set(String(step % 10), value),
    () => store.increment("counter"),
    () => store.delete(key),
    () => store.list("list").trim(-50),
  ];
  writes[step % writes.length]();
}

if (process.argv[2] === "run") {
  const [directory, fsync, first] = process.argv.slice(3);
  const store = await LocalStore.open({ directory, fsync, snapshotLogBytes: 1 });
  for (let step = Number(first); step < Number(first) + 5_000_000; step++) {
    applyStep(store, step);
    writeSync(3, "+");
  }
}
