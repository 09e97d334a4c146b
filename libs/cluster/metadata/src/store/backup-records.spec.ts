import { readFileSync } from 'node:fs';
import path from 'node:path';
import { silentLog, systemRandom } from '@synod/runtime';
import { reserved } from '../metadata';
import { ManualTime, MemoryCoordination } from '../testing';
import { type BackupReport, forgetBackup, readBackups, recordBackup } from './backup-records';
import { StoreView } from './store-view';

let coordination: MemoryCoordination;
beforeEach(() => void (coordination = new MemoryCoordination()));

const record = (change: Partial<BackupReport>): Promise<bigint> =>
  recordBackup(coordination, { kind: 'follow', place: '/a', host: 'm1', ...change });
const places = async (): Promise<string[]> => (await readBackups(coordination)).map(({ place }) => place).sort();
const put = (key: string, value: Buffer): Promise<unknown> =>
  coordination.transaction({ compare: [], success: [{ kind: 'put', key: reserved(key), value }], failure: [] });

it('each followed place has a record, and of the saved backups only the newest', async () => {
  for (const place of ['/a', '/b']) await record({ place });
  for (const momentMs of [1, 3, 2]) await record({ kind: 'save', place: `/night-${momentMs}`, momentMs });
  expect(await places()).toEqual(['/a', '/b', '/night-3']);
  for (const place of ['/a', '/night-3']) await forgetBackup(coordination, place);
  expect(await places()).toEqual(['/b']);
  await expect(forgetBackup(coordination, '/a')).rejects.toMatchObject({ kind: 'not-found' });
});

it('a follower that starts keeps the moment and the machine of its predecessor', async () => {
  await record({ momentMs: 5 });
  await record({ host: 'm2' });
  expect(await readBackups(coordination)).toMatchObject([{ host: 'm1', momentMs: 5 }]);
});

it('a new place for each day displaces old records, but not a running follower', async () => {
  for (let day = 0; day < 40; day++) for (const place of ['/a', `/day-${day}`]) await record({ place });
  expect(await places()).toEqual(['/a', ...Array.from({ length: 15 }, (_, index) => `/day-${25 + index}`)]);
});

it('one of several concurrent followers gets the turn, and a follower without turns does not free it', async () => {
  const answers = await Promise.all(['a', 'b', 'c'].map((followerId) => record({ followerId })));
  expect(answers.filter((revision) => revision === 0n)).toHaveLength(1);
  expect(await record({ leaves: true })).toBe(0n);
  expect(await record({ followerId: 'd' })).not.toBe(0n);
});

it.each<Partial<BackupReport>>([
  { place: '' },
  { place: 'a'.repeat(1_025) },
  { host: '\u001b[2J' },
  { momentMs: 2 ** 60 },
  { kind: 'save' },
])('invalid report %# is refused', async (change) => {
  await expect(record(change)).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('a record of format 1 is read, beside a damaged one', async () => {
  await put('store/backups/1', readFileSync(path.join(__dirname, '../../testdata/backup-record-1.jsonl')));
  await put('store/backups/2', Buffer.from('{'));
  expect(await readBackups(coordination)).toEqual([
    { kind: 'follow', place: 's3://vault/main', host: 'm1', momentMs: 1_800_000_000_000 },
  ]);
});

it('a report reaches the view of the store, and wakes none of its listeners', async () => {
  const timers = new ManualTime();
  const view = new StoreView({ coordination, timers, random: systemRandom, log: silentLog });
  await timers.settle();
  const listener = jest.fn();
  view.onChange(listener);
  await record({ momentMs: 5 });
  await timers.settle();
  expect(view.backups()).toMatchObject([{ momentMs: 5 }]);
  expect(listener).not.toHaveBeenCalled();
});
