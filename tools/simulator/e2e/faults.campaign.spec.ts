import { setTimeout as sleep } from 'node:timers/promises';
import { ROLES, SIGNALS } from './process-cluster';
import { underLoad } from './under-load';

const ROUNDS = 3;
/** Duration of an injected outage. It is long enough for node registrations, leaderships and undecided transactions to expire. */
const OUTAGE_MS = 12_000;

describe.each(SIGNALS)('with %s', (signal) => {
  it.each(ROLES)('clients go on while one %s after another fails', (role) =>
    underLoad(async (cluster, progress) => {
      for (let round = 0; round < ROUNDS; round++) {
        await cluster.signal([await cluster.victim(role)], signal);
        await progress();
        await cluster.heal();
        await progress();
      }
    }),
  );

  it.each([...ROLES.map((role) => ({ roles: [role] })), { roles: [...ROLES] }])(
    'nothing is lost in an outage of all $roles',
    ({ roles }) =>
      underLoad(async (cluster, progress) => {
        await cluster.signal(
          roles.flatMap((role) => cluster.all(role)),
          signal,
        );
        await sleep(OUTAGE_MS);
        await cluster.heal();
        await progress();
      }),
  );
});
