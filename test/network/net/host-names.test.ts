import { expect, it } from "vitest";
import { HostNames } from "../../../src/network/net/host-names.ts";
import type { NameDone } from "../../../src/network/transport/name-cache.ts";

const FAILED = Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN" });
const GONE = Object.assign(new Error("getaddrinfo ENOTFOUND"), { code: "ENOTFOUND" });

/** Names whose servers answer when the test says so. */
function world() {
  const asked: { host: string; done: NameDone }[] = [];
  const stale: string[] = [];
  const now = { ms: 0 };
  const names = new HostNames({
    lookUp: (host, done) => void asked.push({ host, done }),
    nowMs: () => now.ms,
    onStale: (host, address, { message }) => stale.push(`${host} ${address} ${message}`),
  });
  const answer = (error: NodeJS.ErrnoException | null, ...addresses: string[]): void =>
    asked.shift()?.done(error, addresses);
  const datagramTo = (host: string, family = 4): string => {
    let found = "waits";
    names.forDatagram(host, family, (error, address) => {
      found = error === null ? address : "nowhere";
    });
    return found;
  };
  return { names, asked, stale, now, answer, datagramTo };
}

it("an address literal is itself, and nobody is asked", () => {
  const { asked, datagramTo } = world();
  expect([datagramTo("10.0.0.1"), datagramTo("::1", 6), asked.length]).toEqual(["10.0.0.1", "::1", 0]);
});

it.each([
  ["servers that do not answer", FAILED],
  ["an answer that the name is gone", GONE],
])("%s take nothing away: the last address is used until there is another one", (_what, error) => {
  const { asked, stale, now, answer, datagramTo } = world();
  expect(datagramTo("b.test")).toBe("waits");
  answer(null, "10.0.0.2");
  for (let minute = 1; minute < 10; minute++) {
    now.ms = minute * 60_000;
    expect([datagramTo("b.test"), datagramTo("b.test"), asked.length]).toEqual(["10.0.0.2", "10.0.0.2", 1]);
    answer(error);
  }
  expect(stale).toEqual([`b.test 10.0.0.2 ${error.message}`]);
  now.ms += 60_000;
  datagramTo("b.test");
  answer(null, "10.0.0.3");
  expect(datagramTo("b.test")).toBe("10.0.0.3");
});

it("a name that was never known leads nowhere, and is asked for again", () => {
  const { asked, answer, datagramTo, names } = world();
  datagramTo("b.test");
  answer(FAILED);
  expect(datagramTo("b.test")).toBe("waits");
  expect(asked).toHaveLength(1);
  let failure: Error | null = null;
  names.forConnection("c.test", { all: true }, (error) => {
    failure = error;
  });
  asked.pop()?.done(GONE, []);
  expect(failure).toBe(GONE);
});

it("of several addresses datagrams take the one where a connection was established", () => {
  const { answer, datagramTo, names } = world();
  datagramTo("b.test");
  answer(null, "172.17.0.1", "10.0.0.2", "2001:db8::2");
  expect(datagramTo("b.test")).toBe("172.17.0.1");
  names.reached("b.test", "10.0.0.2");
  expect([datagramTo("b.test"), datagramTo("b.test", 6)]).toEqual(["10.0.0.2", "::ffff:10.0.0.2"]);
  names.reached("b.test", "2001:db8::2");
  expect([datagramTo("b.test"), datagramTo("b.test", 6)]).toEqual(["172.17.0.1", "2001:db8::2"]);
});

it("link-local addresses of IPv6 lead nowhere, for they lack their interface", () => {
  const { answer, datagramTo, names } = world();
  datagramTo("b.test");
  answer(null, "fe80::2", "10.0.0.2");
  expect(datagramTo("b.test", 6)).toBe("::ffff:10.0.0.2");
  names.forConnection("b.test", { all: true }, (_error, found) =>
    expect(found).toEqual([{ address: "10.0.0.2", family: 4 }]),
  );
});
