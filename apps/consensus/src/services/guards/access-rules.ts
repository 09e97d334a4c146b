import { type ClientService, ruleOfMethod } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import type { Gatekeeper } from '../../auth/gatekeeper';
import { callerOf } from './caller-of';
import { intercepted } from './interception';
import { asStatus } from '../member';

/**
 * Wraps each handler of a service in the check for etcd's users. A secure cluster uses secure-calls.ts instead.
 * @returns the wrapped handlers
 */
export function guarded<Name extends ClientService, Handlers extends ServiceHandlers<Name>>(
  name: Name,
  handlers: Handlers,
  gatekeeper: Gatekeeper,
): Handlers {
  return intercepted<Name, Handlers>(name, handlers, (method) => {
    const rule = ruleOfMethod(`/${name}/${method}`)?.etcdAccess;
    if (rule === 'open' || rule === 'by-permission') return undefined;
    return (_, context) => ({ before: () => demandAccess(gatekeeper, rule, context) });
  });
}

/** Access rule to check before the handler runs. A method without a rule (`undefined`) needs the root role. */
type DemandedRule = 'user' | 'administrator' | undefined;

async function demandAccess(gatekeeper: Gatekeeper, rule: DemandedRule, context: CallContext): Promise<void> {
  if (!gatekeeper.enabled) return;
  try {
    await gatekeeper.require(callerOf(context), (authorities, store, authority) =>
      rule === 'user'
        ? authorities.refuseAnonymous(store, authority)
        : authorities.refuseAdministration(store, authority),
    );
  } catch (error) {
    throw asStatus(error);
  }
}
