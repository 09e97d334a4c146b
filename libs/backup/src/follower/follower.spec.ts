import { MemoryCluster } from '@synod/store-client/testing';
import { SPAN_MAX } from '../catalog/segment';
import { restoreMoment } from '../moment/moment';
import { saveBackup } from '../save';
import { FollowedFolder, HARMS } from '../testing/followed-folder';
import { MemoryCuts } from '../testing/memory-cuts';
import { followBackup } from './follower';
import type { FollowEvent, FollowOptions } from './options';

function aStore(place = new FollowedFolder('memory')) {
  const cluster = new MemoryCluster(2);
  cluster.oracleHasClock = true;
  const [client, { time }] = [cluster.client(), cluster];
  const events: FollowEvent[] = [];
  const count = (wanted: FollowEvent['kind']) => events.filter(({ kind }) => kind === wanted).length;
  const sleep = (ms: number) => new Promise<void>((wake) => void time.after(ms * 1_000, wake));
  /** Waits until the follower reports the present as saved. */
  const reach = async () => {
    const ts = await client.timestamps.next();
    for (let waited = 0; !events.some((event) => event.kind === 'current' && event.ts >= ts); waited++) {
      if (waited > 600) throw new Error('the backup does not become current');
      await sleep(100);
    }
  };
  /** Writes the numbers up to `last` to the key `n`, each into a segment of its own. */
  const countTo = async (last: number) => {
    for (let n = 1; n <= last; n++) await client.kv.put('n', String(n)).then(reach);
  };
  /** Follows the folder while `work` runs, until all its changes are saved. */
  const following = async (work?: () => Promise<unknown>, options: Partial<FollowOptions> = {}) => {
    const stop = new AbortController();
    events.length = 0;
    const ended = followBackup(client, cluster.ports('follower:1'), place.folder, {
      intervalMs: 100,
      fullEveryMs: 86_400_000,
      signal: stop.signal,
      report: (event) => events.push(event),
      saveFull: (into) => saveBackup(client, into, { coordination: new MemoryCuts(() => client.timestamps.next()) }),
      ...options,
    });
    const worked = reach().then(work).then(reach);
    await time.until(Promise.all([ended, worked.finally(() => stop.abort())]));
  };
  return { cluster, client, time, place, events, count, sleep, countTo, following };
}

it('a follower continues where it has stopped, and a restore gives the moment before a deletion', async () => {
  const [{ client, time, place, following }, target] = [aStore(), aStore()];
  await following(() => client.kv.put('a', '1'));
  await time.until(client.kv.put('b', 'while nobody followed'));
  const beforeTs = await time.until(client.timestamps.next());
  await following(() => Promise.all([client.kv.delete('a'), client.kv.delete('b')]));
  expect([place.names('manifest').length, (await place.windows()).length]).toEqual([1, 1]);
  await target.time.until(restoreMoment(target.client, (await place.open(beforeTs))!));
  const { rows } = await target.time.until(target.client.kv.scan());
  expect(rows.map(({ value }) => value.toString())).toEqual(['1', 'while nobody followed']);
});

it('a follower refuses a folder with other files, that of another cluster, and keys that may not list', async () => {
  const [foreign, other, closed] = [aStore(), aStore(new FollowedFolder('other')), aStore()];
  foreign.place.files.set('manifest.json', Buffer.alloc(0));
  await other.place.segment(0, 10);
  closed.place.folder.before = () => 'EACCES';
  await expect(foreign.following()).rejects.toMatchObject({ kind: 'already-exists' });
  await expect(other.following()).rejects.toThrow('follows cluster other');
  await expect(closed.following()).rejects.toMatchObject({ kind: 'permission-denied' });
});

it('a follower writes nothing until it can read whose folder it has', async () => {
  const { place, following } = aStore(new FollowedFolder('other'));
  await Promise.all([place.full(1), place.segments(1, 5, 1)]);
  place.folder.before = (operation) => operation === 'read' && place.folder.namesOf('read').length < 10 && 'EIO';
  await expect(following(undefined, { keepMs: 100 })).rejects.toThrow('follows cluster other');
  expect(place.folder.namesOf('write')).toEqual([]);
});

it('a follower checks its files during a long full backup', async () => {
  const { client, place, following, sleep, events, count } = aStore();
  await following();
  const loseFiles = async () => {
    await sleep(3_000);
    place.files.clear();
    place.files.set('README.txt', Buffer.alloc(0));
    await sleep(2_000);
    events.length = 0;
    await sleep(2_000);
    expect(count('current')).toBe(0);
  };
  await following(loseFiles, {
    fullEveryMs: 1_000,
    saveFull: (into) => sleep(10_000).then(() => saveBackup(client, into)),
  });
});

it('a follower merges although one old file cannot be removed', async () => {
  const { place, following, sleep, countTo } = aStore();
  await following(() => sleep(1_500), { fullEveryMs: 1_000 });
  const [stuck] = place.names('snapshot');
  place.folder.before = (operation, name) => operation === 'remove' && name === stuck && 'EPERM';
  await following(() => countTo(60), { keepMs: 100, mergeCount: 5 });
  expect(place.names('changes').length).toBeLessThan(30);
});

it('a follower takes a new volume with the files of its file system', async () => {
  const { place, following, countTo } = aStore();
  for (const name of ['lost+found', '.snapshot', 'System Volume Information']) place.files.set(name, Buffer.alloc(0));
  await following(() => countTo(1));
  expect(await place.at()).toEqual({ n: '1' });
});

it.each(HARMS)('a follower repairs a folder in which any one file is %s', async (harm) => {
  for (let index = 0, fileCount = 1; index < fileCount; index++) {
    const { client, time, place, following, countTo, count } = aStore();
    await time.until(client.kv.put('kept', 'old'));
    await following(() => countTo(3));
    const file = place.names()[index]!;
    fileCount = place.files.size;
    place.harm(file, harm);
    const before = await place.at();
    await following(() => client.kv.put('added', 'new'));
    expect([file, await place.at()]).toEqual([file, { kept: 'old', n: '3', added: 'new' }]);
    // The store still has the changes, so only a bad full backup needs a new one.
    expect([file, count('full-saved')]).toEqual([file, file.startsWith('full') ? 1 : 0]);
    expect([file, count('damage') + count('rewound') > 0]).toEqual([file, before === 'refused']);
  }
});

it.each(['.rows', 'manifest', 'changes', ''])(
  'a running follower notices that the files "*%s*" have vanished',
  async (part) => {
    const { client, time, place, following, countTo, sleep } = aStore();
    await time.until(client.kv.put('kept', 'old'));
    await following(async () => {
      await countTo(3);
      for (const name of place.names(part)) place.files.delete(name);
      await sleep(2_000);
    });
    expect(await place.at()).toEqual({ kept: 'old', n: '3' });
  },
);

it.each(['ENOSPC', 'EIO', 'ENOENT', 'EACCES'])(
  'a follower waits through %s, and claims nothing meanwhile',
  async (code) => {
    const { client, place, following, sleep, events, count } = aStore();
    await following(async () => {
      place.folder.before = () => code;
      await client.kv.put('a', '1');
      events.length = 0;
      await sleep(3_000);
      expect([count('current'), count('interrupted') > 0]).toEqual([0, true]);
      place.folder.before = undefined;
    });
    expect([await place.at(), (await place.windows()).length]).toEqual([{ a: '1' }, 1]);
  },
);

it('a follower claims nothing from the moment at which it finds its full backup bad', async () => {
  const { place, following, sleep, events } = aStore();
  await following(async () => {
    place.folder.before = async (operation) => operation === 'list' && sleep(300).then(() => false as const);
    place.files.clear();
    await sleep(10_000);
    place.folder.before = undefined;
  });
  const kinds = events.map(({ kind }) => kind);
  expect(kinds.slice(kinds.indexOf('damage')).slice(0, 3)).toEqual(['damage', 'full-begun', 'full-saved']);
});

it('a follower on a full volume prunes before it writes, also after failed reads', async () => {
  const { client, time, place, following, countTo, sleep } = aStore();
  await following(() => countTo(6), { fullEveryMs: 300 });
  const [filesMax, readableUs] = [place.files.size, time.monotonicUs() + 3_000_000];
  place.folder.before = (operation, name) => {
    if (operation === 'write') return place.files.size >= filesMax && 'ENOSPC';
    return operation === 'read' && name.endsWith('.rows') && time.monotonicUs() < readableUs && 'EIO';
  };
  await time.until(sleep(2_000).then(() => client.kv.put('n', 'new')));
  await following(undefined, { keepMs: 1_000 });
  expect([await place.at(), place.names('manifest').length]).toEqual([{ n: 'new' }, 2]);
});

it('a full backup that does not fit leaves no parts, and is tried less and less often', async () => {
  const { place, following, countTo, sleep, count } = aStore();
  await following(() => countTo(1));
  const before = place.names('full');
  place.folder.before = (operation, name) => operation === 'write' && name.endsWith('snapshot') && 'ENOSPC';
  await following(() => sleep(10_000).then(() => countTo(2)), { fullEveryMs: 100, keepMs: 100 });
  expect([await place.at(), place.names('full'), count('full-begun')]).toEqual([{ n: '2' }, before, 7]);
});

it('a follower merges its own segments, and those of an earlier release', async () => {
  const { cluster, place, following, countTo } = aStore();
  const hour = Number(SPAN_MAX);
  await Promise.all([place.full(0), place.segments(0, 5 * hour, hour / 100), place.full(5 * hour)]);
  cluster.nextTs(5 * hour);
  await following(() => countTo(30), { mergeCount: 5 });
  expect(place.names('changes').length).toBeLessThan(25);
  expect([await place.at(hour / 2), await place.at()]).toEqual([{ last: String(hour / 2) }, { n: '30' }]);
});

it('a follower merges again soon after its keys were renewed', async () => {
  const { place, following, countTo } = aStore();
  place.folder.before = (operation) =>
    operation === 'remove' && place.folder.namesOf('remove').length === 1 && 'EACCES';
  await following(() => countTo(60), { mergeCount: 5 });
  expect(place.names('changes').length).toBeLessThan(30);
});

it('a follower that is stopped right after a full backup saves the time up to its stop', async () => {
  const { cluster, client, time, place, following, countTo } = aStore();
  await following(() => countTo(1));
  const stop = new AbortController();
  const report = ({ kind }: FollowEvent) => kind === 'full-saved' && stop.abort();
  const options = { intervalMs: 5_000, fullEveryMs: 5_000, signal: stop.signal, report };
  await time.until(followBackup(client, cluster.ports('follower:1'), place.folder, options));
  place.harm(place.names('.rows').at(-1)!, 'damaged');
  expect(await place.at()).toEqual({ n: '1' });
});

it('a follower cuts the changes of a long pause into hours', async () => {
  const { cluster, client, time, place, following } = aStore();
  await following();
  const before = place.names('changes').length;
  for (const key of ['a', 'b', 'c'])
    await time.until(client.kv.put(key, '1').then(() => cluster.nextTs(Number(SPAN_MAX))));
  await following();
  expect(place.names('changes').length).toBeGreaterThan(before + 3);
  expect(await place.at()).toEqual({ a: '1', b: '1', c: '1' });
});

it('keys that may not delete cause no copy and no warning, unless old moments must go', async () => {
  const { place, following, countTo, count, events } = aStore();
  place.folder.before = (operation) => operation === 'remove' && 'EACCES';
  await following(() => countTo(30), { mergeCount: 5, fullEveryMs: 1_000 });
  expect([count('interrupted'), new Set(place.folder.namesOf('remove')).size, place.folder.namesOf('read')]).toEqual([
    0,
    1,
    [],
  ]);
  await following(() => countTo(2), { keepMs: 100 });
  expect(events.find((event) => event.kind === 'interrupted')?.error.message).toContain('--keep needs the right');
  expect(await place.at()).toEqual({ n: '2' });
});
