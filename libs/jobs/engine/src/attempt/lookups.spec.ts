import { SynodError } from '@synod/runtime';
import { defineJob } from '../api/define-job';
import { lookupsIn } from '../input/local-input';
import { runLocal } from '../local/run-local';
import type { StorePort } from './store-port';
import { runJob } from '../testing/local-engine';

const store = { 'users/1': { id: 2n ** 63n }, 'users/2': 'text', usersX: 'other', binary: Uint8Array.of(0xff) };

it('a map reads values and ranges of the store', async () => {
  const job = defineJob({
    lookups: true,
    async map({ store: { get, getBytes, getJson, entries }, emit }) {
      emit('found', [await getJson('users/1'), await get('users/2'), [...(await getBytes('binary'))!]]);
      emit('absent', (await get('users/3')) === undefined);
      for await (const { key, value } of entries('users/')) emit(key, value);
    },
  });
  expect((await runLocal(job, ['x'], { store })).pairs).toEqual([
    ['found', '[{"id":9223372036854775808},"text",[255]]'],
    ['absent', 'true'],
    ['users/1', '{"id":9223372036854775808}'],
    ['users/2', 'text'],
  ]);
});

it('a bad key or value is a failure of its record', async () => {
  const job = defineJob({
    lookups: true,
    map: async ({ value, store }) => void (await store.getJson(value)),
    onError: 'skip',
  });
  const { skipped } = await runLocal(job, ['users/1', 'users/2', 'binary', '', 'k'.repeat(1_025)], { store });
  expect(skipped.map((message) => /not JSON|not valid UTF-8|1 to 1024 bytes/.exec(message)?.[0])).toEqual([
    'not JSON',
    'not valid UTF-8',
    '1 to 1024 bytes',
    '1 to 1024 bytes',
  ]);
});

it.each(['3.14159265358979323846', '[1e999]', '{"a":1,"a":2}'])('getJson refuses to change %s', async (text) => {
  const job = defineJob({ lookups: true, map: ({ store }) => store.getJson('k') });
  await expect(runLocal(job, ['x'], { store: { k: text } })).rejects.toThrow('read its text with get');
});

it('a job without `lookups` is told to ask for them', async () => {
  const job = defineJob({ map: async ({ store }) => store.get('k'), onError: 'skip' });
  await expect(runLocal(job, ['x'])).rejects.toThrow('needs `lookups: true`');
});

it('concurrent lookups share requests, and each key is read once', async () => {
  const read = jest.fn(lookupsIn([['7', Buffer.from('seven')]]).read);
  const job = defineJob({
    lookups: true,
    map: async ({ value, store, emit }) => emit((await store.get(value)) ?? 'none', 1),
    reduce: 'count',
  });
  const lines = Array.from({ length: 3_000 }, (_, index) => `${index % 1_000}\n`).join('');
  expect((await runJob(job, { 'a.txt': lines }, { lookups: { read } })).text).toBe('none\t2997\nseven\t3\n');
  expect(read.mock.calls.map(([keys]) => keys.length)).toEqual([256, 256, 256, 232]);
});

it('a failure of the store ends the attempt, even if the job catches it and skips bad records', async () => {
  const failure = new SynodError('unavailable', 'no leader');
  const read: StorePort['read'] = () => Promise.reject(failure);
  const job = defineJob({
    lookups: true,
    map: async ({ store, emit }) => emit('k', await store.get('k').then(String, () => 'wrong')),
    onError: 'skip',
  });
  await expect(runJob(job, { 'a.txt': 'x\ny\n' }, { lookups: { read } })).rejects.toBe(failure);
});
