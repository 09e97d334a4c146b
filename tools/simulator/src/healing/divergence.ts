import { type GroupConfiguration, type GroupMember, stateRange } from '@synod/groups';
import { invariant } from '@synod/invariant';
import { changeIn } from '@synod/paxos';
import { groupOf, prefixOf } from '../../../../apps/storage-shard/src/shard-groups';
import type { Machine } from './ailing-disks';
import type { Scene } from './incidents';

/**
 * Time limit for the cluster to react to a row planted in one replica. The cluster must either erase the row, or report that no majority of
 * the replicas has the same digest.
 */
const VERDICT_US = 30_000_000;

/** Makes one replica diverge, by writing an extra row directly into its store. */
export async function divergence(scene: Scene): Promise<void> {
  const row = new StrayRow(scene, scene.draws.below(scene.cluster.shape.shards));
  await row.plant(scene.victim);
  await scene.storm();
  await row.awaitVerdict();
}

/**
 * Starts a replica repair or move, and plants an extra row in the leader's store just before the leader's data is copied. Needs a spare
 * machine.
 */
export async function spreadingDivergence(scene: Scene): Promise<void> {
  const { cluster, run, draws, victim, storm } = scene;
  if (draws.chance(1, 2)) {
    cluster.loseDisk(victim);
    victim.start();
  } else {
    const spare = cluster.storage.at(-1) as Machine;
    await run.finished('moves-pause', () => cluster.admin.changeSettings({ paused: true }));
    cluster.absent.delete(spare.name);
    spare.kill('process');
    spare.start();
    await run.until('spare-joins', () => victim.host?.routing.store.node(spare.name) !== undefined);
    await run.finished('node-drains', () => cluster.admin.drain(victim.name));
    void cluster.admin.changeSettings({ paused: false });
  }
  const sends = ({ host }: Machine): boolean =>
    host?.replicas.leads(0) === true && host.groups.get(0)?.configuration.members.length === 4;
  await run.until('move-starts', () => cluster.storage.some(sends));
  const row = new StrayRow(scene, 0);
  await row.plant(cluster.storage.find(sends) as Machine);
  await storm();
  await row.awaitVerdict();
}

/**
 * Extra row that is written directly to one replica's store, bypassing the log. No client reads the row, so only a comparison of the
 * replicas' digests can detect it.
 *
 * Checks the invariant `right-copy-survives`: as long as any voter has the extra row, the shard must keep all of its correct voters.
 */
class StrayRow {
  constructor(
    private readonly scene: Scene,
    private readonly shard: number,
  ) {}

  async plant(machine: Machine): Promise<void> {
    const { disks, run } = this.scene;
    const { store } = disks.optionsOf(machine);
    store.transaction((transaction) => transaction.put(this.keyOn(machine), Buffer.from('stray')));
    this.watchMembers(machine.host?.groups.get(this.shard)?.configuration as GroupConfiguration);
    await run.finished('store-flushes', () => store.flush());
  }

  /**
   * Waits until the cluster has erased the planted row. If the row spreads to other replicas, the cluster may find no majority with equal
   * digests. In that case, this method deletes the row itself.
   */
  async awaitVerdict(): Promise<void> {
    const { cluster, disks } = this.scene;
    const { world } = cluster;
    const holders = (): Machine[] => cluster.storage.filter((machine) => this.isOn(machine));
    const hasCopy = ({ host }: Machine): boolean => (host?.groups.get(this.shard)?.status().snapshotThrough ?? 0) > 0;
    const stalemates = (): number => world.probes.counts().get('digests-no-majority') ?? 0;
    const earlier = stalemates();
    const isUndecidable = (): boolean => stalemates() > earlier && cluster.storage.some(hasCopy);
    await world.run(() => holders().length === 0 || isUndecidable(), VERDICT_US);
    if (!isUndecidable()) return;
    cluster.watcher.listener = undefined;
    // Repeat, because a snapshot with the row may be on its way.
    const erase = (): void => {
      for (const machine of holders())
        disks.optionsOf(machine).store.transaction((transaction) => transaction.remove(this.keyOn(machine)));
      world.after(VERDICT_US / 10, erase);
    };
    erase();
  }

  private watchMembers(before: GroupConfiguration): void {
    const { cluster } = this.scene;
    const machinesOf = ({ members }: GroupConfiguration): Machine[] =>
      cluster.storage.filter(({ name }) =>
        members.some(({ learner, incarnation }) => !learner && incarnation === cluster.incarnationOf(name)),
      );
    cluster.watcher.listener = {
      voted: () => undefined,
      chosen: (group, _, { value }) => {
        const after = changeIn<GroupMember>(value);
        if (group !== groupOf(this.shard) || after === undefined || after.version <= before.version) return;
        const staying = machinesOf(after);
        const wrong = staying.filter((machine) => this.isOn(machine)).map(({ name }) => name);
        if (wrong.length > 1) cluster.world.probes.sometimes('stray-row-copied');
        for (const left of machinesOf(before).filter((machine) => !staying.includes(machine)))
          invariant(
            wrong.length === 0 || this.isOn(left),
            'right-copy-survives',
            () => `${left.name} has left ${group}, and the stray row is on ${wrong.join()}`,
          );
        this.watchMembers(after);
      },
    };
  }

  private isOn(machine: Machine): boolean {
    return machine.store.view().get(this.keyOn(machine)) !== undefined;
  }

  private keyOn({ store }: Machine): Buffer {
    return Buffer.of(...stateRange(store.view(), groupOf(this.shard), prefixOf(this.shard)).start, 0xff);
  }
}
