/** As much of S3 as a backup needs, on loopback: one bucket named `bucket`, which checks no signature. */
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { onTestFinished } from "vitest";

export async function startBucket(): Promise<{ url: string; objects: ReadonlyMap<string, Buffer> }> {
  const objects = new Map<string, Buffer>();
  function listing(prefix: string): string {
    const entries = [...objects].flatMap(([key, { length }]) => {
      if (!key.startsWith(prefix)) return [];
      const folder = key.slice(0, key.indexOf("/", prefix.length) + 1);
      return folder === ""
        ? `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`
        : `<CommonPrefixes><Prefix>${folder}</Prefix></CommonPrefixes>`;
    });
    return `<ListBucketResult><Name>bucket</Name>${[...new Set(entries)].join("")}</ListBucketResult>`;
  }
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url, "http://127.0.0.1");
    const [key, prefix] = [pathname.slice("/bucket/".length), searchParams.get("prefix")];
    const respond = (body: Buffer) => {
      if (request.method === "PUT") objects.set(key, body);
      if (request.method === "DELETE") objects.delete(key);
      if (request.method !== "GET") response.end();
      else if (prefix !== null) response.end(listing(prefix));
      else if (objects.has(key)) response.end(objects.get(key));
      else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    };
    buffer(request).then(respond, () => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${server.address().port}`, objects };
}
