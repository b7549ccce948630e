/**
 * The dashboard: its page and what belongs to it, from the package, and the numbers that only it asks for.
 *
 * The page asks the node that served it, and no other. When it has lost that one it looks for another member whose page it can open; so members
 * tell pages of their own cluster, which know its id, that they are there.
 */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { MemberStatus } from "../../admin/status.ts";
import { HttpFailure } from "../http-failure.ts";
import type { HttpAnswer, Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

/** Where the files are, seen from this one: in the package, required from it, and in the two folders of development. */
const PLACES = [
  "./dashboard/",
  "../dashboard/",
  "../../../../lib/dashboard/",
  "../../../../../lib/dashboard/",
];

const TYPES: Readonly<Record<string, string>> = Object.freeze({
  "dashboard.js": "text/javascript; charset=utf-8",
  "dashboard.css": "text/css; charset=utf-8",
  "icon.svg": "image/svg+xml",
});

/** Ports of other members that the page may look for when it has lost its own. */
const PORTS_MAX = 32;

export function dashboardRoutes({ admin, history }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/",
      right: "crema|status",
      run: async () => ({
        headers: {
          "content-type": "text/html; charset=utf-8",
          "content-security-policy": contentPolicy(admin.members()),
          "cache-control": "no-cache",
          "referrer-policy": "no-referrer",
        },
        body: await packagedFile("index.html"),
      }),
    },
    {
      method: "GET",
      path: "/dashboard/:file",
      right: "crema|status",
      run: ({ parameter }) => partOfPage(parameter),
    },
    {
      method: "GET",
      path: "/dashboard/here",
      right: "nothing",
      isForOtherPages: true,
      run(request) {
        // Who does not know the cluster learns nothing: the browser hides the answer, as always.
        if (admin.clusterId === null || request.query("cluster") !== admin.clusterId) throw noSuchPart();
        return { headers: { "cross-origin-resource-policy": "cross-origin", "cache-control": "no-store" } };
      },
    },
    {
      method: "GET",
      path: "/events/recent",
      right: "crema|status",
      run: async () => ({ body: await admin.recentEvents() }),
    },
    {
      method: "GET",
      path: "/history",
      right: "crema|status",
      run: async (request) => ({ body: await history.answer(request.query("of")) }),
    },
  ];
}

async function partOfPage(name: string): Promise<HttpAnswer> {
  const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
  if (type === undefined) throw noSuchPart();
  return {
    headers: { "content-type": type, "cache-control": "no-cache" },
    body: await packagedFile(name),
  };
}

async function packagedFile(name: string): Promise<Buffer> {
  // A bundle in CommonJS has an empty `import.meta`.
  const here: string | undefined = import.meta.url;
  const file = (here === undefined ? [] : PLACES)
    .map((place) => new URL(place + name, here))
    .find((each) => existsSync(each));
  if (file !== undefined) return readFile(file);
  throw new HttpFailure(404, "NOT_FOUND", "this program was bundled without the dashboard");
}

/**
 * Everything comes from this node. Of others the page only finds out whether they are there: by their ports, because a policy cannot name
 * addresses of IPv6, nor members that come later. Without a scheme, that of the page applies.
 */
export function contentPolicy(members: readonly MemberStatus[]): string {
  const ports = new Set(members.map(({ httpPort }) => httpPort).filter((port) => port !== 0));
  const others = [...ports].slice(0, PORTS_MAX).map((port) => `*:${port}`);
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    `connect-src ${["'self'", ...others].join(" ")}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; ");
}

function noSuchPart(): HttpFailure {
  return new HttpFailure(404, "NOT_FOUND", "no such dashboard file");
}
