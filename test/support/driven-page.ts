/**
 * A page in a browser that does what a test says, and tells what went wrong in it.
 * @see https://chromedevtools.github.io/devtools-protocol/
 */
import type { Writable } from "node:stream";
import { Chromium } from "./chromium.ts";

export interface Looks {
  readonly width: number;
  readonly height: number;
  readonly isDark: boolean;
}

interface Message {
  readonly id?: number;
  readonly method?: string;
  readonly params?: unknown;
  readonly result?: unknown;
  readonly error?: { readonly message: string };
}

export class DrivenPage {
  /** What the page threw, logged as an error, or was refused by the browser. */
  readonly errors: string[] = [];
  readonly #browser: Chromium;
  readonly #orders: Writable;
  readonly #answers = new Map<number, (answer: Message) => void>();
  #sessionId: string | undefined;

  private constructor() {
    this.#browser = new Chromium("about:blank", [], true);
    const [orders, answers] = this.#browser.pipes;
    this.#orders = orders;
    let rest = "";
    answers.setEncoding("utf8").on("data", (chunk: string) => {
      const messages = (rest + chunk).split("\0");
      rest = messages.pop() ?? "";
      for (const message of messages) this.#hear(JSON.parse(message));
    });
  }

  static async open(url: string, looks?: Looks): Promise<DrivenPage> {
    const page = new DrivenPage();
    const { targetId } = await page.#order<{ targetId: string }>("Target.createTarget", {
      url: "about:blank",
    });
    const attached = await page.#order<{ sessionId: string }>("Target.attachToTarget", {
      targetId,
      flatten: true,
    });
    page.#sessionId = attached.sessionId;
    for (const domain of ["Page", "Runtime", "Log"]) await page.#order(`${domain}.enable`);
    if (looks !== undefined) await page.look(looks);
    await page.navigate(url);
    return page;
  }

  async navigate(url: string): Promise<void> {
    await this.#order("Page.navigate", { url });
  }

  async look({ width, height, isDark }: Looks): Promise<void> {
    const size = { width, height, deviceScaleFactor: 1, mobile: width < 600 };
    await this.#order("Emulation.setDeviceMetricsOverride", size);
    const features = [{ name: "prefers-color-scheme", value: isDark ? "dark" : "light" }];
    await this.#order("Emulation.setEmulatedMedia", { features });
  }

  /** What `expression` is in the page, by way of JSON. */
  async evaluate<Value>(expression: string): Promise<Value> {
    const { result, exceptionDetails } = await this.#order<{
      result: { value: Value };
      exceptionDetails?: { exception?: { description?: string } };
    }>("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true });
    if (exceptionDetails !== undefined)
      throw new Error(exceptionDetails.exception?.description ?? `cannot evaluate ${expression}`);
    return result.value;
  }

  /** All that a reader can see. */
  text(): Promise<string> {
    return this.evaluate("document.body.innerText");
  }

  /** Chooses the first of `selector` whose text begins with `text`, as a click does. Throws if there is none. */
  async click(selector: string, text = ""): Promise<void> {
    await this.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(selector)})]
        .find(({ textContent }) => textContent.startsWith(${JSON.stringify(text)})).click()`,
    );
  }

  /** Presses and releases a key, such as `ArrowLeft`. */
  async press(key: string): Promise<void> {
    for (const type of ["keyDown", "keyUp"]) await this.#order("Input.dispatchKeyEvent", { type, key });
  }

  /** A PNG of the whole page, or of what fits into the window. */
  async screenshot(isWhole = true): Promise<Buffer> {
    const { data } = await this.#order<{ data: string }>("Page.captureScreenshot", {
      captureBeyondViewport: isWhole,
    });
    return Buffer.from(data, "base64");
  }

  close(): Promise<void> {
    return this.#browser.close();
  }

  #order<Answer>(method: string, params: object = {}): Promise<Answer> {
    const id = this.#answers.size + 1;
    const { promise, resolve, reject } = withResolvers<Answer>();
    this.#answers.set(id, ({ result, error }) =>
      error === undefined ? resolve(result as Answer) : reject(new Error(`${method}: ${error.message}`)),
    );
    this.#orders.write(`${JSON.stringify({ id, method, params, sessionId: this.#sessionId })}\0`);
    return promise;
  }

  #hear(message: Message): void {
    const { id, method, params } = message;
    if (id !== undefined) this.#answers.get(id)?.(message);
    const told = JSON.stringify(params);
    const isError =
      method === "Runtime.exceptionThrown" ||
      (method === "Log.entryAdded" && told.includes('"level":"error"')) ||
      (method === "Runtime.consoleAPICalled" && told.includes('"type":"error"'));
    if (isError) this.errors.push(told);
  }
}

function withResolvers<Value>() {
  let resolve: (value: Value) => void = () => {};
  let reject: (error: Error) => void = () => {};
  const promise = new Promise<Value>((resolving, rejecting) => {
    resolve = resolving;
    reject = rejecting;
  });
  return { promise, resolve, reject };
}
