import { cacheLife, cacheTag } from "next/cache";

async function price() {
  "use cache";
  cacheTag("prices");
  cacheLife("max");
  return (await fetch(process.env.PRICE_URL)).text();
}

export default async function Price() {
  return <p>{await price()}</p>;
}
