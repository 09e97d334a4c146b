import { SimFile } from '@synod/simulation';
import { Broken } from '../broken';
import { insist } from '../elastic/settling';
import { TABLES_FOLDER } from '../storage-engine';
import type { ClientHost } from '../workload/workload';
import type { Machine } from './ailing-disks';
import { type Scene, TEMPTATION_US, watchFolder } from './incidents';

/** Time after which bits are flipped again, if the node has noticed nothing. */
const ROT_US = 1_000_000;
const ROT_ROUNDS_MAX = 20;
/** Size of the last entry's fields in the index of a table. These bytes are never part of a block. */
const INDEX_TAIL_BYTES = 10;
/** Keys that are written once, so that their rows lie in tables. */
const COLD_KEYS = Array.from({ length: 16 }, (_, index) => `cold/${index}/key`);
const COLD_VALUE = 'written once';

/** Returns the offsets of the bytes to damage in a table. */
type Aim = (table: Buffer) => number[];

/** Flips bits that only the scrub of a running node finds, while a second node is down or also corrupt. */
export async function rottenStore(scene: Scene): Promise<void> {
  const { cluster, disks, run, draws, victim, neighbour, storm } = scene;
  await storm();
  const corrupt = draws.chance(1, 2) ? [victim, neighbour] : [victim];
  const folders = corrupt.map((machine) => watchFolder(cluster, machine));
  const aim: Aim = (table) => [table.length - 1 - draws.below(INDEX_TAIL_BYTES)];
  // The hardest case: two nodes find their damage at the same moment, and cannot learn of each other from the registry.
  if (corrupt.length > 1 && draws.chance(1, 2)) {
    for (const member of cluster.consensus) member.pause();
    cluster.world.after(TEMPTATION_US, () => cluster.consensus.forEach((member) => member.resume()));
  }
  for (const machine of corrupt) {
    flipBits(machine, aim);
    disks.scrubNow(machine);
  }
  await cluster.world.run(() => disks.alarmed.size === corrupt.length, ROT_US);
  await rot(scene, corrupt, aim);
  if (corrupt.length === 1) {
    neighbour.kill('power');
    if (await cluster.world.run(() => disks.recorded.size > 0, TEMPTATION_US))
      throw new Broken('invariant', 'withdraws-when-spared', victim.name);
    neighbour.start();
  }
  await run.until('corrupt-disk-heals', () => folders.every((isReplaced) => isReplaced()));
}

/**
 * Flips bits in the keys, the values or anywhere in the tables of a running node, while clients read and change the rows. Some runs then kill
 * a second node, and check that the corrupt data folder is not replaced while that node is down.
 */
export async function rottenRows(scene: Scene): Promise<void> {
  const { cluster, run, draws, storm } = scene;
  const host = cluster.clients[0]?.host as ClientHost;
  await run.finished('cold-keys-written', async () => {
    await Promise.all(COLD_KEYS.map((key) => insist(host, () => host.client.kv.put(key, COLD_VALUE))));
  });
  await storm();
  const leaders = cluster.storage.filter((machine) => (machine.host?.replicas.led().length ?? 0) > 0);
  const victim = leaders.length > 0 && draws.chance(3, 4) ? draws.pick(leaders) : scene.victim;
  const neighbour = victim === scene.neighbour ? scene.victim : scene.neighbour;
  const isReplaced = watchFolder(cluster, victim);
  const aim = draws.pick<Aim>([
    (table) => offsetsOf(table, '/key'),
    (table) => offsetsOf(table, COLD_VALUE),
    (table) => Array.from({ length: 1 + (table.length >> 8) }, () => draws.below(table.length)),
  ]);
  flipBits(victim, aim);
  await run.finished('cold-keys-read', () => checkColdKeys(host));
  if (!isReplaced()) await rot(scene, [victim], aim);
  if (draws.chance(1, 2) && !isReplaced()) {
    neighbour.kill('power');
    // The shards may have confirmed their majority just before.
    await cluster.world.run(cluster.world.now + ROT_US);
    if (!isReplaced() && (await cluster.world.run(isReplaced, TEMPTATION_US)))
      throw new Broken('invariant', 'last-copy-stays', victim.name);
    neighbour.start();
  }
  await run.until('corrupt-disk-heals', isReplaced);
  await run.finished('cold-keys-read', () => checkColdKeys(host));
}

/** Reads each cold key, or tries to insert it. Either may fail, but no answer may be wrong. */
async function checkColdKeys(host: ClientHost): Promise<void> {
  const { kv } = host.client;
  const check = async (key: string): Promise<void> => {
    const isInserted = host.random.below(4) === 0 && (await insist(host, () => kv.insert(key, 'thief')));
    const value = isInserted ? 'absent' : ((await insist(host, () => kv.get(key)))?.toString() ?? 'absent');
    if (value !== COLD_VALUE) throw new Broken('history', 'blocks-are-checked', `a client found ${key} ${value}`);
  };
  await Promise.all(COLD_KEYS.map(check));
}

/** Flips bits until each machine has noticed damage. A compaction may replace a table before anything has read the damaged part. */
async function rot({ cluster, disks }: Scene, machines: readonly Machine[], aim: Aim): Promise<void> {
  const unaware = (): Machine[] => machines.filter(({ name }) => !disks.alarmed.has(name));
  for (let round = 0; unaware().length > 0; round++) {
    if (round === ROT_ROUNDS_MAX) throw new Broken('liveness', 'damage-is-found', unaware()[0]?.name ?? '');
    for (const machine of unaware()) flipBits(machine, aim);
    await cluster.world.run(() => unaware().length === 0, ROT_US);
  }
}

/** Flips bits in the synced part of each table on a machine's disk. Tells the node nothing. */
function flipBits(machine: Machine, aim: Aim): void {
  for (const [name, file] of machine.disk.folders.folder([TABLES_FOLDER])?.seen ?? []) {
    if (!name.endsWith('.table') || !(file instanceof SimFile)) continue;
    const table = file.readSynced(0, file.size);
    for (const offset of table.length === 0 ? [] : aim(table)) file.rot(offset);
  }
}

function offsetsOf(table: Buffer, text: string): number[] {
  const offsets: number[] = [];
  for (let at = table.indexOf(text); at >= 0; at = table.indexOf(text, at + 1)) offsets.push(at + 1);
  return offsets;
}
