import { ROLES, SIGNALS } from './process-cluster';
import { underLoad } from './under-load';

// All roles fail at once, so that their recoveries overlap. The campaign also tests each role alone.
it('clients go on and see legal histories while one process of each role is killed, and then suspended', () =>
  underLoad(async (cluster, progress) => {
    for (const signal of SIGNALS) {
      await cluster.signal(await Promise.all(ROLES.map((role) => cluster.victim(role))), signal);
      await progress();
      await cluster.heal();
      await progress();
    }
  }));
