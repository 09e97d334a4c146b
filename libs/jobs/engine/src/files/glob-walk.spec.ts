import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { growingFileStamp, localFiles } from '@synod/files';
import { findFiles } from './glob-walk';
import { OutputFolder } from './output-folder';

const anyPath = () => Promise.resolve();

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-glob-'));
  for (const name of ['a/x.md', 'a/y.txt', 'a/b/z.md', 'a/.hidden/q.md', 'top.md', '.dot.md', 'a-b.md']) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    writeFileSync(path.join(folder, name), name);
  }
  writeFileSync(Buffer.concat([Buffer.from(`${folder}/a/`), Buffer.from([0xff]), Buffer.from('.md')]), 'raw');
  symlinkSync(path.join(folder, 'top.md'), path.join(folder, 'link.md'));
  symlinkSync(path.join(folder, 'a'), path.join(folder, 'folder-link'));
  symlinkSync(path.join(folder, 'gone'), path.join(folder, 'dangling.md'));
});
afterAll(() => rmSync(folder, { recursive: true }));

async function find(pattern: string): Promise<string[]> {
  const { files } = await findFiles(localFiles, path.join(folder, pattern), anyPath);
  return files.map(({ document }) => document.toString('latin1'));
}

describe('findFiles', () => {
  it('names documents by their path below the fixed prefix, in byte order', async () => {
    expect(await find('**/*.md')).toEqual(['a-b.md', 'a/b/z.md', 'a/x.md', 'a/\xff.md', 'link.md', 'top.md']);
    expect(await find('a/**/*.md')).toEqual(['b/z.md', 'x.md', '\xff.md']);
    expect(await find('{top,a/*}.{md,txt}')).toEqual(['a/x.md', 'a/y.txt', 'a/\xff.md', 'top.md']);
  });

  it('takes a folder for all files below it, hidden ones too, and a file for itself', async () => {
    expect(await find('a')).toEqual(['.hidden/q.md', 'b/z.md', 'x.md', 'y.txt', '\xff.md']);
    expect(await find('a/')).toEqual(['.hidden/q.md', 'b/z.md', 'x.md', 'y.txt', '\xff.md']);
    expect(await find('a/y.txt')).toEqual(['y.txt']);
  });

  it('follows links to folders only where they are named', async () => {
    expect(await find('folder-link/*.txt')).toEqual(['y.txt']);
    expect(await find('folder-*/*.txt')).toEqual(['folder-link/y.txt']);
  });

  it('reads each folder once, however many ways lead there', async () => {
    const check = jest.fn(anyPath);
    const { files } = await findFiles(localFiles, path.join(folder, 'a/**/**/*/**/z.md'), check);
    expect(files).toHaveLength(1);
    expect(check).toHaveBeenCalledTimes(3); // The prefix, `a` and `a/b`.
  });

  it.each(['', '/*', '/page'])('takes a folder with escaped wildcards literally before "%s"', async (rest) => {
    mkdirSync(path.join(folder, '[id]{'), { recursive: true });
    writeFileSync(path.join(folder, '[id]{/page'), '');
    expect(await find(String.raw`\[id\]\{${rest}`)).toEqual(['page']);
  });

  it('lists a file once, however many patterns match the file', async () => {
    expect(await find('{top,t*,./top}.md')).toEqual(['top.md']);
  });

  it('stops at an abort', async () => {
    await expect(findFiles(localFiles, folder, anyPath, AbortSignal.abort())).rejects.toMatchObject({
      kind: 'unavailable',
    });
  });

  it('skips the uncommitted files of a job', async () => {
    const part = new OutputFolder(path.join(folder, 'a/b/out'), 'wc-09af').partFile('attempt');
    mkdirSync(path.dirname(part), { recursive: true });
    writeFileSync(part, 'half');
    expect(await find('a/b')).toEqual(['z.md']);
  });

  it('lets a recent file grow', async () => {
    const file = path.join(folder, 'top.md');
    expect((await findFiles(localFiles, file, anyPath)).files).toMatchObject([
      { stamp: await growingFileStamp(file, statSync(file)) },
    ]);
  });

  it('knows sizes, of link targets too', async () => {
    const { files } = await findFiles(localFiles, path.join(folder, '{link,top}.md'), anyPath);
    expect(files.map(({ size }) => size)).toEqual([6, 6]);
  });
});
