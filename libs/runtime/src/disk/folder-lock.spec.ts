import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { whereProcessesShow } from '@synod/harness';
import { lockFolder, lockHolder } from '..';

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'synod-lock-'));
});
afterEach(() => rm(folder, { recursive: true }));

it('one of many concurrent callers locks a folder, and the others get an error that names the holder', async () => {
  await writeFile(join(folder, 'synod.lock'), `${deadPid()} 1\n`); // Left by a killed process: every caller sees a stale lock.
  const asked = await Promise.allSettled(Array.from({ length: 20 }, () => lockFolder(folder)));
  const held = asked.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  expect(held).toHaveLength(1);
  await expect(lockFolder(folder)).rejects.toMatchObject({
    kind: 'failed-precondition',
    message: expect.stringContaining(`in use by process ${process.pid}`) as string,
  });
  await held[0]?.release();
});

it('a released folder can be locked again, and a missing folder is created', async () => {
  const missing = join(folder, 'a/b');
  for (let i = 0; i < 3; i += 1) await (await lockFolder(missing)).release();
  const other = await lockFolder(missing, 'other.lock');
  const lock = await lockFolder(missing);
  await Promise.all([other.release(), lock.release()]);
});

it('the error names a folder that cannot be created', async () => {
  const file = join(folder, 'a-file');
  await writeFile(file, '');
  await expect(lockFolder(file)).rejects.toMatchObject({
    kind: 'failed-precondition',
    message: expect.stringContaining(`cannot create the folder ${file}`) as string,
  });
});

whereProcessesShow('with the start times of processes', () => {
  it('a lock is taken over from a dead holder, even if its pid is in use again', async () => {
    await writeFile(join(folder, 'synod.lock'), `${process.ppid} 12345\n`);
    const lock = await lockFolder(folder);
    expect(await readFile(join(folder, 'synod.lock'), 'utf8')).toMatch(new RegExp(`^${process.pid} \\d+ locked\n$`));
    await lock.release();
  });
});

it('a lock that is released twice, or after its folder was replaced, leaves the next holder alone', async () => {
  const data = join(folder, 'data');
  const first = await lockFolder(data);
  await first.release();
  const second = await lockFolder(data);
  await first.release();
  expect(await lockHolder(data, 'synod.lock')).toEqual({ pid: process.pid });
  await rename(data, join(folder, 'moved'));
  const third = await lockFolder(data);
  await second.release();
  expect(await lockHolder(data, 'synod.lock')).toEqual({ pid: process.pid });
  await third.release();
  expect(await lockHolder(data, 'synod.lock')).toBeUndefined();
});

describe('release 0.1.0 or 0.2.0, which takes no lock of the file system,', () => {
  it('keeps its folder as long as the process in its lock file runs', async () => {
    await writeFile(join(folder, 'synod.lock'), `${process.ppid} \n`);
    await expect(lockFolder(folder)).rejects.toThrow(`in use by process ${process.ppid}`);
    expect(await lockHolder(folder, 'synod.lock')).toEqual({ pid: process.ppid });
    // The same process id means nothing if its writer held a lock of the file system.
    await writeFile(join(folder, 'synod.lock'), `${process.ppid}  locked\n`);
    await (await lockFolder(folder)).release();
  });

  it('keeps its folder if it runs as another user', async () => {
    await writeFile(join(folder, 'synod.lock'), `${process.ppid} \n`);
    const kill = jest.spyOn(process, 'kill').mockImplementation(() => {
      throw Object.assign(new Error('not permitted'), { code: 'EPERM' });
    });
    await expect(lockFolder(folder).finally(() => kill.mockRestore())).rejects.toThrow('in use by process');
  });
});

function deadPid(): number {
  return spawnSync(process.execPath, ['-e', '']).pid;
}
