import type { GroupConfiguration, GroupMember } from '@synod/groups';
import { invariant } from '@synod/invariant';
import { type StoreSettings, type StoreState, uncomparedShards } from '@synod/metadata';
import { changeIn } from '@synod/paxos';
import { groupOf } from '../../../../apps/storage-shard/src/state/shard-groups';
import { Broken } from '../broken';
import type { ClientHost } from '../workload/workload';
import type { Machine } from './ailing-disks';
import { settleDisputes } from './dispute-operator';
import type { Scene } from './incidents';
import { RIGHT, WrongRow } from './wrong-row';

/** Time limit for the cluster and its operator to remove a wrong row from all replicas, after all faults have ended. */
const VERDICT_US = 30_000_000;

/** Makes one replica diverge, by changing a row directly in its store. */
export async function divergence(scene: Scene): Promise<void> {
  const row = new WrongRow(scene, scene.draws.below(scene.cluster.shape.shards), 'ledger');
  await row.write();
  watch(scene, [row]);
  await row.plant(scene.victim);
  await scene.storm();
  await awaitVerdict(scene, [row]);
}

/**
 * Starts a replica repair or move, and damages a row in the leader's store just before the leader's data is copied. Needs a spare
 * machine.
 */
export async function spreadingDivergence(scene: Scene): Promise<void> {
  const { cluster, run, draws, victim, storm } = scene;
  const row = new WrongRow(scene, 0, 'ledger');
  await row.write();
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
  const sender = cluster.storage.find(sends) as Machine;
  watch(scene, [row]);
  await row.plant(sender);
  await storm();
  await awaitVerdict(scene, [row]);
}

/** Gives each replica of a shard another wrong row, as the engine of store version 3 may have done, before the comparison after the upgrade. */
export async function upgradedDivergence(scene: Scene): Promise<void> {
  const { cluster, run, draws, storm } = scene;
  await undoComparison(scene);
  const shard = draws.below(cluster.shape.shards);
  const rows = cluster.storage.map(({ name }) => new WrongRow(scene, shard, `ledger-of-${name}`));
  for (const row of rows) await row.write();
  watch(scene, rows);
  for (const [index, row] of rows.entries()) await row.plant(cluster.storage[index] as Machine);
  await changeSettings(scene, { comparesAfterUpgrade: true });
  await storm();
  await awaitVerdict(scene, rows);
  await run.until('compared-after-upgrade', () => {
    const state = stateOf(scene);
    return state?.settings.comparesAfterUpgrade === true && uncomparedShards(state).length === 0;
  });
}

/** Makes the cluster forget the comparison that it has ordered at its start, when it had no rows yet. */
async function undoComparison(scene: Scene): Promise<void> {
  const { cluster, run } = scene;
  await run.until('cluster-raises-itself', () => stateOf(scene)?.settings.comparesAfterUpgrade === true);
  await changeSettings(scene, { comparesAfterUpgrade: undefined });
  const isReported = (): boolean => stateOf(scene)?.shards.some(({ report }) => report.comparedAfterUpgrade) !== false;
  await run.until('comparison-is-undone', () => !isReported());
  // A leader also keeps its latest comparison in memory.
  for (const machine of cluster.storage) machine.kill('process');
  for (const machine of cluster.storage) machine.start();
  await run.until('cluster-heals', () => cluster.healthy);
}

function changeSettings({ cluster, run }: Scene, settings: Partial<StoreSettings>): Promise<void> {
  return run.finished('settings-change', () => cluster.admin.changeSettings(settings));
}

function stateOf({ cluster }: Scene): StoreState | undefined {
  return cluster.clients[0]?.host?.client.store.routing.storeState();
}

/**
 * Starts the operator, and checks the invariant `right-copy-survives`: as long as any voter has a wrong row, the shard must keep all voters
 * that have the right row, and must not rebuild them.
 * @param rows rows of one shard
 */
function watch({ cluster }: Scene, rows: readonly WrongRow[]): void {
  const { world } = cluster;
  const written = (key: string): string | undefined => (rows.some((row) => row.key === key) ? RIGHT : undefined);
  settleDisputes(cluster.clients[1]?.host as ClientHost, written).catch((error: unknown) => world.fail(error));

  const shard = rows[0]?.shard ?? 0;
  const machinesOf = ({ members }: GroupConfiguration): Machine[] =>
    cluster.storage.filter(({ name }) =>
      members.some(
        ({ learner, rebuildAfter, incarnation }) =>
          !learner && rebuildAfter === undefined && incarnation === cluster.incarnationOf(name),
      ),
    );
  const leader = cluster.storage.find(({ host }) => host?.replicas.leads(shard));
  let before = leader?.host?.groups.get(shard)?.configuration as GroupConfiguration;
  cluster.watcher.listener = {
    voted: () => undefined,
    chosen: (group, _, { value }) => {
      if (group !== groupOf(shard)) return;
      for (const row of rows) row.observe();
      const after = changeIn<GroupMember>(value);
      if (after === undefined || after.version <= before.version) return;
      const staying = machinesOf(after);
      for (const row of rows) {
        const wrong = staying.filter((machine) => row.isOn(machine)).map(({ name }) => name);
        if (wrong.length > 1) world.probes.sometimes('wrong-row-copied');
        for (const left of machinesOf(before).filter((machine) => !staying.includes(machine)))
          invariant(
            wrong.length === 0 || row.isOn(left),
            'right-copy-survives',
            () => `${left.name} loses its rows of ${group}, and ${row.key} is wrong on ${wrong.join()}`,
          );
      }
      before = after;
    },
  };
}

/**
 * Waits until no replica has a wrong row and no dispute is open. Snapshots for lagging voters may copy a wrong row to all replicas before
 * any comparison has seen the row. Nobody can notice that, so such a row may stay.
 */
async function awaitVerdict({ cluster }: Scene, rows: readonly WrongRow[]): Promise<void> {
  const { world } = cluster;
  const shard = rows[0]?.shard ?? 0;
  const replicas = (): Machine[] => cluster.storage.filter(({ host }) => host?.groups.has(shard));
  const isCopy = ({ host }: Machine): boolean => (host?.groups.get(shard)?.status().snapshotThrough ?? 0) > 0;
  const isUnnoticeable = (row: WrongRow): boolean =>
    !row.isRecorded &&
    replicas().every((machine) => row.isOn(machine)) &&
    replicas().length >= cluster.shape.storage &&
    replicas().filter((machine) => !isCopy(machine)).length <= 1;
  const isGone = (row: WrongRow): boolean => !cluster.storage.some((machine) => row.isOn(machine));
  const isDisputed = (): boolean => replicas().some(({ host }) => host?.replicas.hosts.get(shard)?.disputes.dispute);
  await world.run(() => {
    for (const row of rows) row.observe();
    return rows.every((row) => isGone(row) || isUnnoticeable(row)) && !isDisputed();
  }, VERDICT_US);
  if (isDisputed()) throw new Broken('liveness', 'dispute-is-settled', `shard ${shard} still has a dispute`);
  for (const row of rows.filter((each) => !isGone(each))) {
    if (!isUnnoticeable(row)) throw new Broken('invariant', 'replicas-agree', `${row.key} is still wrong on a replica`);
    world.probes.sometimes('right-copy-overwritten');
  }
}
