import { expect, test } from "vitest";
import { serverTrust } from "../../cli/operator/https-settings.ts";

test("HTTPS is off unless an address or a setting asks for it", () => {
  expect(serverTrust({ http: "a:1,http://b:1" }, {})).toBeNull();
  expect(serverTrust({}, { CREMA_HTTP: "https://a.test/,10.0.0.5" })).toEqual({
    ca: null,
    serverName: null,
    seedHosts: ["a.test", "10.0.0.5"],
  });
  expect(serverTrust({ "server-name": "flag" }, { CREMA_SERVER_NAME: "variable" })?.serverName).toBe("flag");
});

test("contradictory or unreadable settings are refused", () => {
  expect(() => serverTrust({ http: "https://a,http://b" }, {})).toThrow("http://b cannot be combined");
  expect(() => serverTrust({ "server-ca": import.meta.filename }, {})).toThrow(
    "not a readable PEM certificate",
  );
});
