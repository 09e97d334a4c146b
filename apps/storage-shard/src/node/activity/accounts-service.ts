import { type Guard, guardedService } from '@synod/access';
import { ACCOUNTS_SERVICE, reportToWire } from '@synod/accounts';
import type { ServiceHandlers } from '@synod/rpc';
import type { NodeAccounts } from '../../requests/accounts/node-accounts';

/** Returns the handler of the service `Accounts`. Only an operator sees the work of other users. */
export function accountsService(accounts: NodeAccounts, guard: Guard): ServiceHandlers<typeof ACCOUNTS_SERVICE> {
  return guardedService(guard, ACCOUNTS_SERVICE, {
    GetAccounts: ({ hour }, _context, { user }) =>
      reportToWire(accounts.report(hour ? 'hour' : 'minute', user?.rights.operate === false ? user.name : undefined)),
  });
}
