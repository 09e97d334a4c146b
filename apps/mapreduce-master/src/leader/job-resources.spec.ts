import { ManualTime } from '@synod/metadata/testing';
import { silentLog } from '@synod/runtime';
import { JobFolders } from '../files/job-folders';
import type { AcceptedJob } from '../job';
import { JobResources, type ResourcePorts } from './job-resources';
import type { JobTokens } from './job-tokens';
import type { StoreTurns } from './store-turns';

it('removes an object that an attempt uploads after the end of its job', async () => {
  const staging = 's3://bucket/.out.synod-job';
  const objects = new Set([`${staging}/early`]);
  const s3 = {
    list: async (folder: string) => [...objects].map((key) => ({ kind: 'file', name: key.slice(folder.length + 1) })),
    remove: async (keys: string[]) => keys.forEach((key) => objects.delete(key)),
    stat: async () => undefined,
    abortUploads: async () => undefined,
  };
  const time = new ManualTime();
  const resources = new JobResources(
    {
      timers: time,
      log: silentLog,
      fileSystem: { s3 },
      folders: new JobFolders([], undefined),
    } as unknown as ResourcePorts,
    'job',
    { owner: '', output: { kind: 'folder', path: 's3://bucket/out' } } as AcceptedJob,
    { ended: new AbortController().signal, confirm: async () => undefined },
    {} as StoreTurns,
  );

  await resources.release({ revoke: async () => undefined } as unknown as JobTokens);
  expect([...objects]).toEqual([]);

  objects.add(`${staging}/late`);
  await time.advance(60e6);
  expect([...objects]).toEqual([]);
});
