/** The Keys view of the dashboard in a real browser: unusual keys, long collections, missing rights and a node that freezes. */
// @tier full-browser
import { expect, it, onTestFinished } from "vitest";
import { lacksPrograms } from "../support/requirements.ts";
import { RespClient } from "../support/resp-client.ts";
import { opened, untilShown, WAIT_MS } from "../support/shown-page.ts";
import { TestCluster } from "./harness.ts";

const PHONE = { width: 390, height: 700, isDark: false };
const SOON = { timeout: WAIT_MS };

async function connect(node) {
  const redis = await RespClient.open(node.ready.resp);
  onTestFinished(() => redis.close());
  return redis;
}

async function search(page, text) {
  await untilShown(page, "Prefix, or pattern");
  await page.evaluate(`document.querySelector('#match').value = ${JSON.stringify(text)}`);
  await page.click("form button");
}

async function open(page, key) {
  await search(page, key);
  await expect
    .poll(() => page.evaluate("document.querySelector('table.keys td')?.textContent"), SOON)
    .toBe(key);
  await page.click("table.keys button", key);
  await expect.poll(() => page.evaluate("document.activeElement.textContent"), SOON).toBe(key);
}

/** Activates a button as a keyboard does, with the focus on it. */
function press(page, label) {
  return page.evaluate(`{
    const button = [...document.querySelectorAll("dialog button, main button")].findLast(({ textContent }) => textContent === "${label}");
    button.focus();
    button.click();
  }`);
}

const hasFocus = (page) => page.evaluate("document.activeElement.closest('main section') !== null");

it.skipIf(lacksPrograms("chromium"))("pages through keys and members, and keeps the focus", async () => {
  const [node] = await new TestCluster().start(1, { shards: "2" });
  const redis = await connect(node);
  const numbers = Array.from({ length: 150 }, (_, at) => String(at));
  for (const key of ["App\\Models\\User", "cart[42]:a", "cart4:b", ".."]) await redis.ask("SET", key, "x");
  await redis.ask("MSET", ...numbers.flatMap((number) => [`many:${number}`, "x"]));
  await redis.ask("RPUSH", "list", ...numbers);
  await redis.ask("HSETEX", "hash", "EX", "600", "FIELDS", "1", "field", "old");
  const page = await opened(`http://${node.ready.http}/#keys`, PHONE);
  await untilShown(page, "Can lose a machine: no");

  for (const [prefix, key] of [
    ["App\\Models\\", "App\\Models\\User"],
    ["cart[42]:", "cart[42]:a"],
    ["cart?:*", "cart4:b"],
  ]) {
    await search(page, prefix);
    await untilShown(page, key);
    expect(await page.text()).toContain("1 found");
  }
  await open(page, "..");
  await press(page, "Delete");
  await untilShown(page, "cannot be undone");
  await press(page, "Delete");
  await untilShown(page, "Deleted ..");
  expect([await redis.ask("EXISTS", ".."), await hasFocus(page)]).toEqual([0, true]);

  const edit = async (text) => {
    await page.click(".value td button", "Edit");
    await untilShown(page, "New value");
    await page.evaluate(`document.querySelector('#edited').value = "${text}"`);
    await press(page, "Save");
    await untilShown(page, text);
  };
  await open(page, "hash");
  await untilShown(page, "expires in");
  await edit("changed field");
  expect((await redis.ask("HTTL", "hash", "FIELDS", "1", "field"))[0]).toBeGreaterThan(500);
  await open(page, "list");
  await press(page, "Next page");
  await untilShown(page, "Page 2");
  await edit("changed element");
  expect(await redis.ask("LINDEX", "list", "100")).toBe("changed element");
  await press(page, "Close");
  await expect.poll(() => page.text(), SOON).not.toContain("Page 2");
  expect(await hasFocus(page)).toBe(true);

  await search(page, "many:");
  await untilShown(page, "More");
  await press(page, "More");
  await untilShown(page, "150 found");
  expect(await hasFocus(page)).toBe(true);
  expect(page.errors).toEqual([]);

  await redis.ask("DEL", "many:99");
  await page.evaluate("scrollTo(0, document.body.scrollHeight)");
  await page.click("td button", "many:99");
  await untilShown(page, "no such key");
  const top = "document.querySelector('.notice.bad').getBoundingClientRect().top";
  expect(await page.evaluate(`[scrollY > 200, ${top} >= 0]`)).toEqual([true, true]);

  await redis.ask("ACL", "SETUSER", "admin", "on", ">sesame", "+@all");
  await redis.ask(
    "ACL",
    "SETUSER",
    "default",
    "nopass",
    "-@all",
    "+@read",
    "+crema|status",
    "resetkeys",
    "~hash",
  );
  await page.navigate("about:blank");
  await page.navigate(`http://${node.ready.http}/`);
  await untilShown(page, "Resharding");
  await page.click(".machine");
  await untilShown(page, "Show load");
  expect(await page.text()).not.toMatch(/^(Drain|Pause)$/m);
  await page.evaluate("location.hash = '#activity'");
  await untilShown(page, "may not read are hidden");
});

it.skipIf(lacksPrograms("chromium"))(
  "tells the outcome of a save to a frozen node, and continues on a member that joined later",
  async () => {
    const cluster = new TestCluster();
    const [first] = await cluster.start(1, { shards: "1" });
    await (await connect(first)).ask("SET", "key", "old");
    const page = await opened(`http://${first.ready.http}/#keys`);
    await open(page, "key");
    const others = [await cluster.add(), await cluster.add()];
    await cluster.untilSettled();
    await untilShown(page, "3 of 3 members alive");
    await press(page, "Edit");
    await untilShown(page, "New value");
    await page.evaluate("document.querySelector('#edited').value = 'typed'");

    first.signal("SIGSTOP");
    onTestFinished(() => first.kill());
    await press(page, "Save");
    await untilShown(page, "the change may have been applied");
    await untilShown(page, "continue on");
    expect(await page.text()).not.toContain("No problems.");
    expect(await page.evaluate("document.querySelector('#edited').value")).toBe("typed");

    await press(page, "Cancel");
    await untilShown(page, "may or may not have been applied");
    expect(others.map(({ ready }) => ready.http)).toContain(await page.evaluate("location.host"));
    await untilShown(page, "1 found");
  },
);
