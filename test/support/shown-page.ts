/** Helpers for tests that drive the dashboard in a browser. */
import { onTestFinished } from "vitest";
import { waitUntil } from "../integration/wait-until.ts";
import { DrivenPage, type Looks } from "./driven-page.ts";

export const WAIT_MS = 60_000;

/** Opens `url` in a browser that ends with the test. */
export async function opened(url: string, looks?: Looks): Promise<DrivenPage> {
  const page = await DrivenPage.open(url, looks);
  onTestFinished(() => page.close());
  return page;
}

export function untilShown(page: DrivenPage, text: string): Promise<true> {
  return waitUntil(
    `the page shows '${text}'`,
    WAIT_MS,
    async () => (await page.text()).includes(text) || null,
  );
}
