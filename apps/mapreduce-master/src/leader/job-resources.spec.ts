import { ManualTime } from '@synod/metadata/testing';
import { silentLog } from '@synod/runtime';
import { JobFolders } from '../files/job-folders';
import type { AcceptedJob } from '../job';
import { JobResources } from './job-resources';
import type { ResourcePorts } from '../ports';
import { Run } from './run';
import type { StoreTurns } from './store-turns';

it('removes an object that an attempt uploads after the end of its job', async () => {
  const staging = 's3://bucket/.out.synod-job';
  const objects = new Set([`${staging}/early`]);
  const s3 = {
    listBelow: (folder: string) => [[...objects].map((key) => ({ name: key.slice(folder.length + 1) }))],
    remove: async (keys: string[]) => keys.forEach((key) => objects.delete(key)),
    stat: async () => undefined,
    abortUploads: async () => undefined,
  };
  const time = new ManualTime();
  const ports = {
    timers: time,
    log: silentLog,
    fileSystem: { s3 },
    folders: new JobFolders([], undefined),
  } as unknown as ResourcePorts;
  const job = { owner: '', output: { kind: 'folder', path: 's3://bucket/out' }, settings: {} } as AcceptedJob;
  const term = { ended: new AbortController().signal, confirm: async () => undefined };
  const resources = new JobResources(ports, new Run(ports, 'job', job, term.ended), term, {} as StoreTurns);

  await resources.release();
  expect([...objects]).toEqual([]);

  objects.add(`${staging}/late`);
  await time.advance(60e6);
  expect([...objects]).toEqual([]);
});
