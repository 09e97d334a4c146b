import { appendFileSync, mkdtempSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { growingFileStamp, localFiles } from '@synod/files';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { Manifests } from '../manifest/manifests';
import { FileInput } from './file-input';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-stamp-'));
const file = path.join(folder, 'log');
afterAll(() => rmSync(folder, { recursive: true }));

/** Writes a file and plans an input range over it. Then calls `change` to modify the file, and returns the text read from the range. */
async function readAfter(change: () => void, planned = 'old\n'): Promise<string> {
  writeFileSync(file, planned);
  utimesSync(file, 1, 1);
  const range = {
    document: Buffer.from('log'),
    start: 0,
    end: planned.length,
    stamp: await growingFileStamp(file, statSync(file)),
  };
  change();
  let text = '';
  for await (const { bytes } of new FileInput(
    localFiles,
    new Manifests(localFiles),
    Buffer.from(`${folder}/`),
    range,
    LINE_SEPARATORS,
    DEFAULT_SETTINGS,
  ).blocks())
    text += bytes.toString();
  return text;
}

it('a task reads only the planned records of a file that has grown', async () => {
  expect(await readAfter(() => appendFileSync(file, 'new\n'))).toBe('old\n');
});

it('a task refuses a grown file whose last line was half written at planning', async () => {
  await expect(readAfter(() => appendFileSync(file, '345\n'), 'amount=12')).rejects.toThrow('last line was incomplete');
});

it('a task reads an unchanged file without a final newline', async () => {
  expect(await readAfter(() => undefined, 'amount=12')).toBe('amount=12');
});

it('a task refuses a file that was rewritten or replaced', async () => {
  await expect(readAfter(() => writeFileSync(file, 'new\n'))).rejects.toThrow('log changed while the job ran');
  await expect(readAfter(() => writeFileSync(file, 'longer\n'))).rejects.toThrow('log changed while the job ran');
  writeFileSync(`${file}.new`, 'longer\n');
  await expect(readAfter(() => renameSync(`${file}.new`, file))).rejects.toThrow('log changed while the job ran');
});
