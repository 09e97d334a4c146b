import type { CoordinationRecord } from '@synod/metadata';
import { MemoryCluster } from '@synod/store-client/testing';
import { verifyFollowed } from '../catalog/verify';
import { storeOnlySpans, wholeCoverage } from '../catalog/windows';
import type { CoordinationMoment } from '../coordination-state';
import { CoordinationGap } from '../moment/coordination-moment';
import type { RestoreRest } from '../restore';
import { readSnapshot } from '../snapshot-file';
import { FollowedFolder, HARMS } from '../testing/followed-folder';
import { MemoryCuts } from '../testing/memory-cuts';
import { followBackup } from './follower';
import type { FollowEvent, FollowOptions } from './options';

function aCluster() {
  const [cluster, place] = [new MemoryCluster(2), new FollowedFolder('memory')];
  cluster.oracleHasClock = true;
  const [client, { time }] = [cluster.client(), cluster];
  const leader = new MemoryCuts(() => client.timestamps.next());
  const events: FollowEvent[] = [];
  const sleep = (ms: number) => new Promise<void>((wake) => void time.after(ms * 1_000, wake));
  const reach = async () => {
    const ts = await client.timestamps.next();
    for (let waited = 0; !events.some((event) => event.kind === 'current' && event.ts >= ts); waited++) {
      if (waited > 600) throw new Error('the backup does not become current');
      await sleep(100);
    }
  };
  const following = async (work?: () => Promise<unknown>, options: Partial<FollowOptions> = {}) => {
    const stop = new AbortController();
    events.length = 0;
    const report = (event: FollowEvent) => void events.push(event);
    const settings = { intervalMs: 100, fullEveryMs: 86_400_000, signal: stop.signal, report, coordination: leader };
    const ended = followBackup(client, cluster.ports('follower:1'), place.folder, { ...settings, ...options });
    await time.until(
      Promise.all([
        ended,
        reach()
          .then(work)
          .then(reach)
          .finally(() => stop.abort()),
      ]),
      120_000_000,
    );
  };
  let moment: CoordinationMoment | undefined;
  /** Returns the names of the users at a timestamp, by default the latest. */
  const usersAt = async (ts?: bigint) => {
    let names: string[] | 'older' = 'older';
    const rest: RestoreRest = async (manifest, folder, coordination) => {
      moment = await coordination();
      if (moment === undefined) return undefined;
      const file = Buffer.concat(await Array.fromAsync(readSnapshot(folder, manifest.coordination!)));
      const saved = () => ReadableStream.from(JSON.parse(file.toString()) as CoordinationRecord[]);
      names = (await Array.fromAsync(moment.records(saved))).flatMap((each) => (each.kind === 'user' ? each.name : []));
      return undefined;
    };
    try {
      return (await place.open(ts, { rest })) === undefined ? 'refused' : names;
    } catch (error) {
      if (error instanceof CoordinationGap) return 'store only';
      throw error;
    }
  };
  const toggle = (name: string) => time.until(leader.toggle(name));
  const storeOnly = async () => storeOnlySpans(place.catalog(), (await wholeCoverage(place.catalog())).windows);
  const kinds = () => events.map(({ kind }) => kind);
  const highest = () => moment?.highestRevision;
  return { client, time, place, leader, kinds, sleep, reach, following, usersAt, toggle, storeOnly, highest };
}

it('a moment has the users of its timestamp, also from the time between two followers', async () => {
  const { place, leader, following, usersAt, toggle, storeOnly } = aCluster();
  await toggle('leaver');
  let removedTs = 0n;
  await following(async () => (removedTs = await leader.toggle('leaver')));
  const addedTs = await toggle('ann');
  await following();
  const moments = [removedTs - 1n, removedTs, addedTs - 1n, addedTs, undefined];
  expect(await Array.fromAsync(moments, (ts) => usersAt(ts))).toEqual([['leaver'], [], [], ['ann'], ['ann']]);
  expect([place.names('manifest').length, await storeOnly()]).toEqual([1, []]);
});

it('a moment inside a leap has the store alone, and the follower needs no full backup', async () => {
  const { place, leader, following, usersAt, toggle, storeOnly } = aCluster();
  await toggle('leaver');
  await following();
  const removedTs = await toggle('leaver');
  leader.forget('stamps');
  await following();
  const [span] = await storeOnly();
  const moments = [span!.afterTs, span!.afterTs + 1n, removedTs, span!.throughTs, span!.throughTs + 1n, undefined];
  expect(await Array.fromAsync(moments, (ts) => usersAt(ts))).toEqual([
    ['leaver'],
    'store only',
    'store only',
    'store only',
    [],
    [],
  ]);
  expect([await place.at(removedTs), place.names('manifest').length]).toEqual([{}, 1]);
  for (const name of place.names('leap')) place.files.delete(name);
  expect(await usersAt(removedTs)).toBe('store only');
});

it('a compaction while no follower runs is a gap, after which a full backup follows', async () => {
  const { place, leader, kinds, following, usersAt, toggle, storeOnly } = aCluster();
  await following();
  const addedTs = await toggle('ann');
  leader.forget('contents');
  await following();
  expect(kinds()).toContain('coordination-gap');
  expect([await usersAt(addedTs), await usersAt(), await place.at(addedTs)]).toEqual(['store only', ['ann'], {}]);
  expect((await storeOnly()).map(({ afterTs, throughTs }) => afterTs < addedTs && addedTs < throughTs)).toEqual([true]);
});

it.each(HARMS)('a follower saves the changes of a %s segment again', async (harm) => {
  const { place, leader, reach, following, usersAt } = aCluster();
  let [addedTs, name] = [0n, ''];
  await following(async () => {
    addedTs = await leader.toggle('ann');
    await reach();
    name = place.names('coordination-changes').at(-1)!;
    await leader.toggle('bob').then(reach);
  });
  place.harm(name, harm);
  expect(await usersAt()).toBe('store only');
  const catalog = place.catalog();
  await verifyFollowed(catalog);
  expect([...catalog.damage.keys()]).toEqual(harm === 'missing' ? [] : [name]);
  await following();
  expect([await usersAt(addedTs), await usersAt()]).toEqual([['ann'], ['ann', 'bob']]);
});

it('a running follower notices a segment that has vanished', async () => {
  const { place, leader, reach, sleep, following, usersAt } = aCluster();
  await following(async () => {
    await leader.toggle('ann').then(reach);
    place.files.delete(place.names('coordination-changes').at(-1)!);
    await sleep(2_000);
  });
  expect(await usersAt()).toEqual(['ann']);
});

it('merging keeps every moment, and pruning removes old segments', async () => {
  const { place, leader, reach, sleep, following, usersAt, toggle } = aCluster();
  const stamps: bigint[] = [];
  await following(
    async () => {
      while (stamps.length < 60) {
        stamps.push(await leader.toggle('ann'));
        await reach();
      }
    },
    { mergeCount: 5 },
  );
  expect(place.names('coordination-changes').length).toBeLessThan(30);
  expect(await Array.fromAsync(stamps, (ts) => usersAt(ts))).toEqual(stamps.map((_, at) => (at % 2 ? [] : ['ann'])));
  await toggle('bob');
  leader.forget('stamps');
  const old = place.names('coordination-changes');
  await following(() => sleep(5_000), { fullEveryMs: 1_000, keepMs: 100 });
  expect([...old.filter((name) => place.files.has(name)), ...place.names('leap')]).toEqual([]);
  expect(await usersAt()).toEqual(['bob']);
});

it('an idle cluster costs one segment of each kind in a minute', async () => {
  const { place, sleep, following } = aCluster();
  let count = 0;
  await following(
    async () => {
      const before = place.folder.namesOf('write').length;
      await sleep(70_000);
      count = place.folder.namesOf('write').length - before;
    },
    { intervalMs: 1_000 },
  );
  expect(count).toBe(2);
});

it('the highest revision of an early moment is that of the latest changes', async () => {
  const { leader, following, usersAt, highest, reach } = aCluster();
  let firstTs = 0n;
  await following(async () => {
    firstTs = await leader.toggle('ann');
    await reach();
    for (const name of ['bob', 'eve']) await leader.toggle(name);
  });
  expect([await usersAt(firstTs), highest()]).toEqual([['ann'], 3n]);
});

it('a place without cuts gets a full backup at once, and the older one never stands in for it', async () => {
  const { client, time, place, following, usersAt } = aCluster();
  await following(undefined, { coordination: undefined });
  const oldTs = await time.until(client.timestamps.next());
  await following();
  expect([await usersAt(oldTs), await usersAt(), (await place.windows()).length]).toEqual(['older', [], 1]);
  place.harm(place.names('manifest').at(-1)!, 'damaged');
  expect(await usersAt()).toBe('store only');
});

it('a follower saves the store under a leader of the previous release, and the rest afterwards', async () => {
  const { client, place, leader, sleep, following, usersAt } = aCluster();
  await following(async () => {
    leader.isOlder = true;
    await Promise.all([client.kv.put('a', '1'), leader.toggle('ann')]);
    await sleep(1_000);
    expect([await place.at(), await usersAt()]).toEqual([{ a: '1' }, 'store only']);
    leader.isOlder = false;
    leader.forget('stamps');
  });
  expect(await usersAt()).toEqual(['ann']);
});
