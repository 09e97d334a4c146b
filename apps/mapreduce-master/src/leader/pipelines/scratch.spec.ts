import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { filesOf } from '@synod/files';
import { JobFolders } from '../../files/job-folders';
import { Scratch } from './scratch';

it('a sweep finishes a removal that stopped halfway, and passes over a root that does not exist', async () => {
  const root = mkdtempSync(path.join(tmpdir(), 'synod-scratch-'));
  try {
    for (const name of ['a.removed/1', 'b/1', 'b.removed/1', 'running/1'])
      mkdirSync(path.join(root, name), { recursive: true });
    await new Scratch(filesOf({}), root).sweep([`${root}/gone/x`, `${root}/a`, `${root}/b`, `${root}/c`]);
    expect(readdirSync(root)).toEqual(['running']);
  } finally {
    rmSync(root, { recursive: true });
  }
});

it('a job cannot use scratch data in an allowed bucket', async () => {
  const check = await new JobFolders(['s3://shop'], undefined, 's3://shop/scratch').checkFor('');
  for (const place of ['s3://shop/scratch', 's3://shop/scratch/p/1', 's3://shop//scratch/p'])
    await expect(check(Buffer.from(place))).rejects.toMatchObject({ kind: 'permission-denied' });
  await check(Buffer.from('s3://shop/scratches'));
});
