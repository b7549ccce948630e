export default async function Price() {
  const response = await fetch(process.env.PRICE_URL, { cache: "force-cache", next: { tags: ["prices"] } });
  return <p>{await response.text()}</p>;
}
