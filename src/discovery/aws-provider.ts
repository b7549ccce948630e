/** `aws:tag=KEY=VALUE`: running EC2 instances. Credentials, region and endpoint come from the SDK's usual sources. */
import type { Instance } from "@aws-sdk/client-ec2";
import type { SeedProvider } from "../cluster/seeds/seed-provider.ts";
import type { AwsSource } from "../config/seed-source.ts";
import { loadPackage } from "./load-package.ts";

const PAGE_SIZE = 500;

export function awsProvider(name: string, source: AwsSource): SeedProvider {
  const sdk = loadPackage<typeof import("@aws-sdk/client-ec2")>("@aws-sdk/client-ec2", "aws: seeds");
  const Filters = [
    { Name: "instance-state-name", Values: ["running"] },
    ...source.tags.map(([key, value]) => ({ Name: `tag:${key}`, Values: [value] })),
  ];
  const connect = (): InstanceType<typeof sdk.EC2Client> =>
    new sdk.EC2Client(source.region === null ? {} : { region: source.region });
  let client = connect();
  return {
    name,
    async list({ port, signal }) {
      const instances: Instance[] = [];
      try {
        const pages = sdk.paginateDescribeInstances(
          { client, pageSize: PAGE_SIZE },
          { Filters },
          { abortSignal: signal },
        );
        for await (const { Reservations = [] } of pages)
          for (const { Instances = [] } of Reservations) instances.push(...Instances);
      } catch (error) {
        // A client remembers a failed lookup of its region, which may succeed later.
        client.destroy();
        client = connect();
        throw error;
      }
      return instances.flatMap(({ PrivateIpAddress, Ipv6Address }) => {
        const host = PrivateIpAddress || Ipv6Address;
        return host ? { host, port: source.port ?? port } : [];
      });
    },
    close: () => client.destroy(),
  };
}
