import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { findFiles } from '@synod/engine';
import { Permit } from '@synod/access';
import { DataFolder } from '@synod/service-kit';
import { JobFolders } from './job-folders';

const root = mkdtempSync(path.join(tmpdir(), 'synod-job-folders-'));
const at = (name: string): string => `${root}/${name}`;
const folders = new JobFolders([at('open'), at('home/{user}')], at('open/keys/certs'));
const permit = new Permit({ kind: 'anyone' }, () => undefined);
const DENIED = { kind: 'permission-denied' };

beforeAll(async () => {
  const files = ['open/in/a', 'open/in/VERSION', 'open/keys/certs/k', 'opened/a', 'home/ann/a', 'home/bob/a'];
  for (const file of files.map(at)) {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '1.0');
  }
  mkdirSync(at('open/links'));
  symlinkSync(at('opened'), at('open/links/folder'));
  symlinkSync(at('opened/a'), at('open/links/file'));
  symlinkSync(at('open/in/a'), at('open/links/inside'));
  const data = await DataFolder.open({ folder: at('open/nodes/n'), service: 'storage-shard', nodeId: 'n', format: 1 });
  await data.release();
});
afterAll(() => rmSync(root, { recursive: true }));

const find = async (glob: string, user = 'ann') =>
  findFiles(localFiles, at(glob), await folders.checkFor(user, permit));
const write = async (output: string) => (await folders.checkFor('ann', permit))(Buffer.from(at(output)));

describe('a job in a secure cluster', () => {
  it.each([
    ['open/in', 2],
    ['open/i*/a', 1],
    ['open/links/inside', 1],
    ['home/ann', 1],
  ])('reads %s', async (glob, count) => {
    expect((await find(glob)).files).toHaveLength(count);
  });

  it.each([
    ['a folder whose name begins like a job folder', 'opened/a'],
    ['a pattern above the job folders', '*/a'],
    ['a path that leaves and returns', 'opened/../open/in/a'],
    ['a link to a file outside', 'open/links/fil?'],
    ['a link to a folder outside', 'open/links/folder/a'],
    ['a pattern that matches a link to a folder outside', 'open/links/fol*/a'],
    ['the certificates', 'open/keys/certs/k'],
    ['a folder that contains the certificates', 'open/keys'],
    ['the data folder of any node', 'open/nodes/**'],
    ['the folder of another user', 'home/bob/a'],
  ])('may not read %s', async (_, glob) => {
    await expect(find(glob)).rejects.toMatchObject(DENIED);
  });

  it.each(['..', '.', 'ann/../bob'])('has no personal folder if its user is named %s', async (user) => {
    await expect(find('home/bob/a', user)).rejects.toMatchObject(DENIED);
  });

  it.each(['', '/a', '/*'])('does not learn whether a closed path%s exists', async (rest) => {
    const refusal = (name: string) => find(name + rest).catch((error: Error) => error.message.replace(name, 'X'));
    expect(await refusal('opened')).toBe(await refusal('absent'));
  });

  it('writes to new folders below a job folder only', async () => {
    await write('open/new/deep');
    for (const output of ['new', 'open/links/folder/new/deep', 'open/nodes/n/new']) {
      await expect(write(output)).rejects.toMatchObject(DENIED);
    }
  });
});
