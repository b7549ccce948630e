import { describe, expect, test, vi } from "vitest";
import { CloseStack, openOrClose } from "../../../src/foundation/base/close-stack.ts";

const fail = (error: Error) => (): never => {
  throw error;
};

describe("a close stack", () => {
  test("closes the newest first, and yields only to resources that close asynchronously", async () => {
    const closed: string[] = [];
    const stack = new CloseStack();
    let finish = () => {};
    stack.add({ close: () => void closed.push("store") });
    stack.defer(() => new Promise((resolve) => (finish = resolve)));
    stack.add({ close: () => void closed.push("links") });
    stack.add(null);
    stack.add({ close: () => void closed.push("router") });
    const closing = stack.close();
    expect(closed).toEqual(["router", "links"]);
    await new Promise(setImmediate);
    expect(closed).toEqual(["router", "links"]);
    finish();
    await closing;
    expect(closed).toEqual(["router", "links", "store"]);
  });

  test("closes each resource once, also when a resource closes the stack", async () => {
    const stack = new CloseStack();
    const calls: Promise<void>[] = [];
    stack.defer(() => void calls.push(stack.close()));
    const closing = stack.close();
    await closing;
    expect(stack.close()).toBe(closing);
    expect(calls).toHaveLength(1);
    expect(calls[0]).toBe(closing);
  });

  test("closes the rest after a failure, and rejects with it", async () => {
    const error = new Error("busy");
    const stack = new CloseStack();
    const close = vi.fn();
    stack.defer(close);
    stack.defer(fail(error));
    await expect(stack.close()).rejects.toBe(error);
    expect(close).toHaveBeenCalledTimes(1);
  });

  test("reports all of several failures", async () => {
    const errors = [new Error("first"), new Error("second")];
    const stack = new CloseStack();
    stack.defer(() => Promise.reject(errors[1]));
    stack.defer(fail(errors[0]));
    await expect(stack.close()).rejects.toMatchObject({ errors, message: "Error: first; Error: second" });
  });

  test("closes adopted resources and its own in one turn", () => {
    const closed: string[] = [];
    const [stack, other] = [new CloseStack(), new CloseStack()];
    stack.defer(() => void closed.push("socket"));
    other.defer(() => void closed.push("links"));
    other.defer(() => void closed.push("router"));
    stack.adopt(other);
    void stack.close();
    expect(closed).toEqual(["router", "links", "socket"]);
  });

  test("takes no resource after it has closed", async () => {
    const stack = new CloseStack();
    await stack.close();
    expect(() => stack.defer(() => {})).toThrow("before their stack closes");
  });
});

describe("openOrClose", () => {
  const error = new Error("cannot open");

  test.each([true, false])("closes what was opened only if opening fails: %s", async (fails) => {
    const close = vi.fn();
    const result = await openOrClose(async (resources) => {
      resources.defer(close);
      if (fails) throw error;
      return "open";
    }).catch((thrown) => thrown);
    expect([result, close.mock.calls.length]).toEqual(fails ? [error, 1] : ["open", 0]);
  });

  test("reports both errors if closing fails too", async () => {
    const closeError = new Error("cannot close");
    const opening = openOrClose(async (resources) => {
      resources.defer(fail(closeError));
      throw error;
    });
    await expect(opening).rejects.toMatchObject({ errors: [error, closeError] });
  });
});
