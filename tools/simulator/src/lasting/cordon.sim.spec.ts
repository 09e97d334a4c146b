import { StoreAdmin } from '@synod/metadata';
import { onCluster } from '../quiet-cluster';
import { checkLeadsNothing } from './sick-machines';

it(
  'a cordoned machine gives up the oracle, its shards and its callers, and gets shards back after the cordon',
  onCluster(
    async ({ cluster, asOperator, sleep }) => {
      const admin = new StoreAdmin(asOperator());
      const synod = cluster.clients[0]!.host!.client;
      const machine = Number(cluster.leader()?.at(-1));
      const names = ['consensus', 'storage', 'coordinator'].map((service) => `${service}-${machine}`);
      const work = async (round: number): Promise<void> => {
        await synod.transaction(async (txn) => {
          await txn.get('a');
          for (const key of 'abcdef') txn.put(key, `${round}`);
        });
        await synod.coordination.put('key', `${round}`);
      };
      const events = (await synod.coordination.watch('key'))[Symbol.asyncIterator]();
      await work(0);
      expect(() => checkLeadsNothing(cluster, machine)).toThrow(/shard \d.*the oracle/);

      await admin.cordon(names);
      await sleep(2_000);
      checkLeadsNothing(cluster, machine);
      await work(1);
      // No call waits for the machine any more.
      for (const name of names) cluster.world.node(name).pause();
      const startUs = cluster.world.now;
      for (let round = 2; round < 10; round++) await work(round);
      for (let round = 0; round < 10; round++)
        expect(await events.next()).toMatchObject({ value: { entry: { value: `${round}` } } });
      expect(cluster.world.now - startUs).toBeLessThan(500_000);

      for (const name of names) cluster.world.node(name).resume();
      await admin.uncordon(names);
      await sleep(10_000);
      expect(() => checkLeadsNothing(cluster, machine)).toThrow(/shard \d/);
    },
    { consensus: 3, storage: 3, coordinators: 3, clients: 1, shards: 4 },
  ),
);
