import { mkdirSync } from 'node:fs';
import { eventually, freePorts, IN_CAMPAIGN } from '@synod/harness';
import { fixedPorts, listedPorts, planCluster, savePlan, SINGLE_SHAPE } from '@synod/launcher';
import { STORE_VERSION } from '@synod/runtime';
import { OperatedCluster } from './elastic/operated-cluster';
import { rollingUpgrade } from './elastic/rolling-upgrade';
import { Place } from './test-cluster';

it('a rolling upgrade from the previous release fails no request of either SDK, and can step back until it is finalized', () =>
  rollingUpgrade('plain', 0));

it.each(IN_CAMPAIGN ? ['at once', 'after a refusal'] : ['at once'])(
  'synod up finalizes the upgrade of a folder of the previous release %s',
  async (when) => {
    const place = await Place.find();
    mkdirSync(place.data, { recursive: true });
    const plan = planCluster(SINGLE_SHAPE, fixedPorts(place.portBase));
    await savePlan(place.data, plan);
    const ports = listedPorts(await freePorts(3))('txn-coordinator', 0);
    const stray = when === 'at once' ? [] : [{ service: 'txn-coordinator', id: 'stray', ports } as const];
    const previous = new OperatedCluster({ ...plan, processes: [...plan.processes, ...stray] }, place.data);
    const storeVersion = async (): Promise<number> =>
      (JSON.parse(await previous.synod('upgrade', '--json')) as { storeVersion: number }).storeVersion;
    try {
      await previous.restart(previous.ids(), 'previous');
      expect(await storeVersion()).toBe(STORE_VERSION - 1);
      // The member stops last, so that the others can remove their registrations.
      await previous.supervisor.terminate(plan.processes.map(({ id }) => id).filter((id) => id !== 'consensus-1'));
      await previous.supervisor.terminate(['consensus-1']);
      await place.start(['--single']);
      if (when === 'after a refusal') {
        await eventually('the stray node to register', async () => (await previous.synod('upgrade')).includes('stray'));
        expect(await storeVersion()).toBe(STORE_VERSION - 1);
        await previous.supervisor.terminate(['stray']);
        await eventually('the last step', async () => (await storeVersion()) === STORE_VERSION);
      }
      expect(await storeVersion()).toBe(STORE_VERSION);
    } finally {
      await previous.supervisor.stop();
      await place.remove().finally(() => previous.remove());
    }
  },
);
