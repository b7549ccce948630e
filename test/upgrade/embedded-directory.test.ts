/** The directory of an embedded store passes between earlier releases and this one. */
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { LocalStore } from "../../src/library/local/index.ts";
import { fillWithAllTypes } from "../library/local/all-types.ts";
import { contentsOfStore } from "../library/local/model.ts";
import { oldRelease, releasesSince } from "./old-release.ts";

const OPTIONS = [{}, { part: { index: 0, count: 1 } }];

test.for(releasesSince("0.3.0").flatMap((release) => OPTIONS.map((options) => [release, options])))(
  "a directory of %s with %j opens whole, and again in that release",
  async ([release, options], context) => {
    const old = createRequire(import.meta.url)(join(oldRelease(context, release), "lib/cjs/local.js"));
    const directory = mkdtempSync(join(tmpdir(), "crema-embedded-"));
    vi.useFakeTimers({ toFake: ["Date"] });
    context.onTestFinished(() => {
      vi.useRealTimers();
      rmSync(directory, { recursive: true });
    });
    let contents = [];
    for (const [run, Store] of [old.LocalStore, LocalStore, old.LocalStore, LocalStore].entries()) {
      const store = await Store.open({ directory, fsync: "never", ...options });
      expect(contentsOfStore(store)).toEqual(contents);
      fillWithAllTypes(store, "snapshot:");
      store.snapshot();
      // Only 0.3.0 writes a clear to its log.
      if (run === 2) store.clear();
      fillWithAllTypes(store, "log:");
      contents = contentsOfStore(store);
      store.close();
    }
  },
);
