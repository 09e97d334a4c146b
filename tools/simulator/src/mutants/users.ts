import type { Mutant } from './mutant';

export const USERS_MUTANTS: readonly Mutant[] = [
  {
    name: 'open-until-auth-is-enabled',
    area: 'users',
    breaks: 'A secure cluster checks its callers even before its log enables authentication.',
    file: 'apps/consensus/src/state/auth/authority.ts',
    find: '(!this.meta(reader).enabled && !isSecure(authority))',
    replace: '!this.meta(reader).enabled',
  },
  {
    name: 'rights-resolved-from-stale-state',
    area: 'users',
    breaks: 'A member catches up before it tells another service the rights of a user.',
    file: 'apps/consensus/src/cluster/resolve-user.ts',
    find: 'await host.readBarrier();',
    replace: '',
  },
  {
    name: 'refused-from-stale-state',
    area: 'users',
    breaks: 'A secure member catches up before it refuses a caller.',
    file: 'apps/consensus/src/auth/gatekeeper.ts',
    find: '=== undefined) return;\n    await this.barrier();',
    replace: '=== undefined) return;',
  },
];
