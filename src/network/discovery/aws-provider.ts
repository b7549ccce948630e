/** `aws:tag=KEY=VALUE`: running EC2 instances. Credentials and settings are those of the AWS tools. */
import type { Instance } from "@aws-sdk/client-ec2";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import type { AwsSource } from "../../foundation/config/seed-source.ts";
import { AwsConnection } from "./aws-connection.ts";
import { readAwsSettings } from "./aws-settings.ts";
import { loadPackage } from "./load-package.ts";

const PAGE_SIZE = 500;

export function awsProvider(name: string, source: AwsSource): SeedProvider {
  const sdk = loadPackage<typeof import("@aws-sdk/client-ec2")>("@aws-sdk/client-ec2", "aws: seeds");
  const Filters = [
    { Name: "instance-state-name", Values: ["running"] },
    ...source.tags.map(([key, value]) => ({ Name: `tag:${key}`, Values: [value] })),
  ];
  // `AWS_DEFAULT_REGION` comes last, so that all releases of a fleet list the same region.
  const findRegion = (): Promise<string> =>
    new sdk.EC2Client({}).config.region().catch((error: unknown) => {
      if (!process.env.AWS_DEFAULT_REGION) throw error;
      return process.env.AWS_DEFAULT_REGION;
    });
  const connection = new AwsConnection(async () => {
    const { client, handler, profile } = await readAwsSettings("ec2", "");
    const region = source.region ?? (process.env.AWS_REGION || profile.get("region") || (await findRegion()));
    return new sdk.EC2Client({ ...client, region, requestHandler: handler });
  });
  return {
    name,
    list: ({ port, signal }) =>
      connection.run(async (client) => {
        const instances: Instance[] = [];
        const pages = sdk.paginateDescribeInstances(
          { client, pageSize: PAGE_SIZE },
          { Filters },
          { abortSignal: signal },
        );
        for await (const { Reservations = [] } of pages)
          for (const { Instances = [] } of Reservations) instances.push(...Instances);
        return instances.flatMap(({ PrivateIpAddress, Ipv6Address }) => {
          const host = PrivateIpAddress || Ipv6Address;
          return host ? { host, port: source.port ?? port } : [];
        });
      }),
    close: () => connection.close(),
  };
}
