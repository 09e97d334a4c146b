import { UsageError } from '@synod/service-kit';
import { Command } from 'commander';
import { type EndpointOptions, withClient, withEndpoints } from '../session';

export function tokenCommand(): Command {
  return withEndpoints(new Command('token'))
    .description("Log in with a user's password, and print an access token.")
    .addHelpText(
      'after',
      `
Example: export SYNOD_TOKEN=$(synod token --user alice)

Other gRPC clients send the token in the header "token". By default, a token is good for five minutes; a long-running program needs a password or a certificate.`,
    )
    .action(printToken);
}

async function printToken(options: EndpointOptions): Promise<void> {
  const token = await withClient(options, ({ etcd: coordination }) => coordination.renewToken());
  if (token === undefined) {
    throw new UsageError('a token needs a secure cluster and a password; give --user, and set SYNOD_PASSWORD');
  }
  process.stdout.write(`${token}\n`);
}
