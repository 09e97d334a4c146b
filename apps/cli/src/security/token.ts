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

Other gRPC clients send the token in the header "token". It takes precedence over a certificate.

A token ends five minutes after its last use (--auth-token-ttl of the members), so a long-running
program needs a password or a certificate. An open call at the store or a master counts as a use,
and ends when the token does. A watch of coordination keys and a tunnel outlast its expiry.`,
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
