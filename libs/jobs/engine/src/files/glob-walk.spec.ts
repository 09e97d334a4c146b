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

function write(below: string, names: readonly string[]): void {
  for (const name of names) {
    mkdirSync(path.dirname(path.join(folder, below, name)), { recursive: true });
    writeFileSync(path.join(folder, below, name), name);
  }
}

async function find(...patterns: string[]): Promise<string[]> {
  const { files } = await findFiles(
    localFiles,
    patterns.map((pattern) => path.join(folder, pattern)),
    anyPath,
  );
  return files.map(({ document }) => document.toString('latin1'));
}

describe('findFiles', () => {
  it('names documents by their path below the fixed prefix, in byte order', async () => {
    expect(await find('**/*.md')).toEqual(['a-b.md', 'a/b/z.md', 'a/x.md', 'a/\xff.md', 'link.md', 'top.md']);
    expect(await find('a/**/*.md')).toEqual(['b/z.md', 'x.md', '\xff.md']);
    expect(await find('{top,a/*}.{md,txt}')).toEqual(['a/x.md', 'a/y.txt', 'a/\xff.md', 'top.md']);
  });

  it('takes a folder for all files below it, except hidden ones, and a file for itself', async () => {
    expect(await find('a')).toEqual(['b/z.md', 'x.md', 'y.txt', '\xff.md']);
    expect(await find('a/')).toEqual(['b/z.md', 'x.md', 'y.txt', '\xff.md']);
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
    const checked = check.mock.calls.map((call) => String(call)).filter((file) => !file.includes('*'));
    expect(checked).toHaveLength(3); // The prefix, `a` and `a/b`.
  });

  it.each(['', '/*', '/page'])('takes a folder with escaped wildcards literally before "%s"', async (rest) => {
    mkdirSync(path.join(folder, '[id]{'), { recursive: true });
    writeFileSync(path.join(folder, '[id]{/page'), '');
    expect(await find(String.raw`\[id\]\{${rest}`)).toEqual(['page']);
  });

  it('lists a file once, however many patterns match the file', async () => {
    expect(await find('{top,t*,./top}.md')).toEqual(['top.md']);
  });

  it('leaves out what systems and tools put beside data, unless the pattern names it', async () => {
    const byproducts = [
      '.DS_Store',
      '.ipynb_checkpoints/a.csv',
      '__MACOSX/a.csv',
      '~$a.csv',
      'a.csv~',
      'a.crc',
      '_SUCCESS',
      'Thumbs.db',
    ];
    write('mixed', ['a.csv', '_b.csv', ...byproducts]);
    expect(await find('mixed')).toEqual(['_b.csv', 'a.csv']);
    expect(await find('mixed/**/*.csv')).toEqual(['_b.csv', 'a.csv']);
    expect(await find('mixed/{*.crc,_SUCCESS,.ipynb*/*}')).toEqual(['.ipynb_checkpoints/a.csv', '_SUCCESS', 'a.crc']);
  });

  it('takes a path that exists literally, not as a glob', async () => {
    write('literal', ['q[1].csv', 'q1.csv', 'q2.csv', 'x{.csv', 'd[2]/a.csv', 'd2/b.csv']);
    expect(await find('literal/q[1].csv')).toEqual(['q[1].csv']);
    expect(await find('literal/q[2].csv')).toEqual(['q2.csv']);
    expect(await find('literal/x{.csv')).toEqual(['x{.csv']);
    expect(await find('literal/d[2]')).toEqual(['a.csv']);
    expect(await find('literal/d[2]/*.csv')).toEqual(['a.csv']);
  });

  it('names the files of several paths below their common folder, each once', async () => {
    expect(await find('a/b', 'a-b.md', 'a/b/z.md')).toEqual(['a-b.md', 'a/b/z.md']);
  });

  it('refuses an input of which one part matches nothing', async () => {
    await expect(find('top.md', 'gone.md')).rejects.toThrow(/no file matches .*gone.md/);
    await expect(find('{top,{a-b,gone}}.md')).rejects.toThrow('no file matches the choice "gone"');
  });

  it('takes an empty folder for no files, but refuses a glob in it and a folder of hidden files', async () => {
    mkdirSync(path.join(folder, '.empty'));
    mkdirSync(path.join(folder, '.busy/.out.synod-job-1'), { recursive: true });
    expect([await find('.empty'), await find('.empty', 'top.md')]).toEqual([[], ['top.md']]);
    for (const glob of ['.empty/*.csv', '.busy']) await expect(find(glob)).rejects.toThrow('no file matches');
  });

  it('stops at an abort', async () => {
    await expect(findFiles(localFiles, folder, anyPath, { signal: AbortSignal.abort() })).rejects.toMatchObject({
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
