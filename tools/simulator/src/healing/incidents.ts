import type { Routing } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { Draws } from '@synod/simulation';
import { WAL_FOLDER } from '../../../../apps/storage-shard/src/maintenance/folders';
import { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import { Broken } from '../broken';
import { corruptLog } from '../consensus/bit-rot';
import type { SeedRun } from '../seed-run';
import type { SimulatedCluster } from '../simulated-cluster';
import type { ClientHost } from '../workload/workload';
import type { AilingDisks, Machine } from './ailing-disks';

/** Starting point of a fault scenario: a healthy cluster of three storage nodes under load. */
export interface Scene {
  readonly cluster: SimulatedCluster;
  readonly disks: AilingDisks;
  readonly run: SeedRun<ClientHost>;
  readonly draws: Draws;
  readonly victim: Machine;
  /** Second storage node for the scenario; never the same as `victim`. */
  readonly neighbour: Machine;
  /** Injects random faults for some seconds, then ends all faults. */
  readonly storm: () => Promise<void>;
}

/** Time for which a healthy node stays down while another node is corrupt. The corrupt node must not start its repair in this time. */
export const TEMPTATION_US = 8_000_000;

/**
 * Flips bits in a stopped node's log. Some runs also kill a second node, and check that the corrupt data folder is not replaced while that
 * node is down.
 */
export async function rottenLog({ cluster, run, draws, victim, neighbour, storm }: Scene): Promise<void> {
  const isReplaced = watchFolder(cluster, victim);
  victim.kill('process');
  const hasRotted = corruptLog(victim, WAL_FOLDER, draws);
  victim.start();
  if (draws.chance(1, 2)) {
    neighbour.kill('power');
    if (await cluster.world.run(isReplaced, TEMPTATION_US))
      throw new Broken('invariant', 'last-copy-stays', victim.name);
    neighbour.start();
  }
  await storm();
  if (hasRotted) await run.until('corrupt-disk-heals', isReplaced);
}

/** Fills the disks of one storage node and then of another, and frees the space later. Each node has a replica of every shard. */
export async function fullDisk({ cluster, disks, run, draws, victim, storm }: Scene): Promise<void> {
  const { client } = cluster.clients[0]?.host as ClientHost;
  const keys = Array.from({ length: 8 }, (_, index) => `space/${index}`);
  const expectPuts = async (wanted: 'done' | 'no-space'): Promise<void> => {
    const running = cluster.storage.filter(({ host }) => host !== undefined).map(({ name }) => name);
    const expected = running.map((name) => `${name} ${disks.full.has(name)}`).join();
    const isKnownTo = (routing: Routing): boolean =>
      routing
        .nodes('storage-shard')
        .map(({ nodeId, full }) => `${nodeId} ${full === true}`)
        .join() === expected;
    const servers = [...cluster.storage, ...cluster.coordinators];
    await run.until('space-is-announced', () =>
      servers.every(({ host }) => host === undefined || isKnownTo(host.routing)),
    );
    await run.finished('space-is-checked', async () => {
      // The puts and the deletions share batches.
      await Promise.all(
        keys.flatMap((key) => [
          expectOutcome(wanted, () => client.kv.put(key, 'x')),
          expectOutcome('done', () => client.kv.delete(key)),
        ]),
      );
      await expectOutcome(wanted, () => client.transaction(async (tx) => keys.forEach((key) => tx.put(key, 'x'))));
      await expectOutcome('done', () => client.transaction(async (tx) => keys.forEach((key) => tx.delete(key))));
    });
  };
  disks.full.add(victim.name);
  await expectPuts('done');
  await storm();
  const second = draws.pick(cluster.storage.filter((node) => node !== victim));
  if (draws.chance(1, 2)) {
    // The full node has fallen behind, and must vote again.
    second.kill('process');
    await expectPuts('no-space');
    second.start();
    await run.until('node-returns', () => cluster.healthy);
    await expectPuts('done');
  }
  disks.full.add(second.name);
  await expectPuts('no-space');
  await storm();
  disks.full.clear();
  await expectPuts('done');
}

/**
 * Starts an impostor: a second storage node with the node id of an existing node.
 * The impostor's data folder is empty, or has the same id as the original folder, or belongs to another cluster.
 */
export async function impostor({ cluster, disks, run, draws, victim, storm }: Scene): Promise<void> {
  const folder = draws.pick([
    { incarnation: 'blank', clusterId: undefined },
    {},
    { incarnation: 'foreign', clusterId: 'other' },
  ]);
  const isForeign = folder.clusterId === 'other';
  if (isForeign) victim.kill('process');
  let outcome: string | undefined;
  const machine = cluster.world.addNode('impostor', async (ports) => {
    const node = new StorageNode({
      ...disks.optionsOf(victim),
      ...folder,
      advertised: { address: 'impostor:1', peerAddress: 'impostor:1' },
      ports,
      store: ports.pointStore,
      peerTransport: ports.transport,
      clientTransport: ports.transport,
      coordination: cluster.coordination(ports, 'service'),
    });
    outcome = await node.start().then(() => 'the impostor has started', String);
  });
  machine.start();
  await run.until('living-node-keeps-its-id', () => outcome !== undefined);
  if (outcome?.includes(isForeign ? 'belongs to cluster other' : 'is already running at') !== true)
    throw new Broken('invariant', 'living-node-keeps-its-id', String(outcome));
  machine.kill('process');
  victim.start();
  await storm();
}

/** Remembers a machine's current data folder. Returns a function that reports whether that folder has since been replaced. */
export function watchFolder(cluster: SimulatedCluster, { name }: Machine): () => boolean {
  const before = cluster.incarnationOf(name);
  return () => cluster.incarnationOf(name) !== before;
}

/** Repeats a write until the write is done or is refused for lack of space. */
async function expectOutcome(wanted: 'done' | 'no-space', write: () => Promise<unknown>): Promise<void> {
  const outcome = await write().then(
    () => 'done',
    (error: unknown) => (error instanceof SynodError ? error.kind : String(error)),
  );
  if (outcome === 'unavailable' || outcome === 'outcome-unknown') return expectOutcome(wanted, write);
  if (outcome !== wanted)
    throw new Broken('invariant', 'reserve-is-for-making-room', `expected ${wanted}, got ${outcome}`);
}
