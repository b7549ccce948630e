/**
 * The API reference matches the built package. `npm run docs:api` regenerates it.
 */
import { readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { ApiReference, ENTRY_POINTS } from "./api-pages.ts";
import { ROOT } from "./imports.ts";

const FOLDER = `${ROOT}docs/reference/api`;
const reference = new ApiReference();
const pages = reference.pages();

it.each([...pages.keys()])("docs/reference/api/%s is current (npm run docs:api)", async (page) => {
  await expect(pages.get(page)).toMatchFileSnapshot(`${FOLDER}/${page}`);
});

it("the API reference has no page of a removed entry point", () => {
  expect(readdirSync(FOLDER).filter((file) => !pages.has(file))).toEqual([]);
});

it.each(ENTRY_POINTS)("the page of $specifier lists every value that it exports", async ({ page, code }) => {
  const names = Object.keys(await import(code));
  const text = pages.get(page) ?? "";
  expect(names).not.toEqual([]);
  expect(names.filter((name) => !text.includes(`\n### ${name}\n`) && !text.includes(`[${name}](`))).toEqual(
    [],
  );
});

it("every export, and every member of an exported class, has a doc comment", () => {
  expect(reference.undocumented).toEqual([]);
});
