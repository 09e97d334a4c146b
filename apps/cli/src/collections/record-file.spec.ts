import { Readable } from 'node:stream';
import { Layout, withDeclaration } from '@synod/records';
import { formatRecordLine, readRecordFile } from './record-file';

const DEFINITION = withDeclaration('things', undefined, {
  key: ['id'],
  indexes: [{ name: 'byN', fields: ['n'], unique: false }],
});

function read(file: string | Buffer): Promise<unknown[]> {
  return Readable.from(readRecordFile(Readable.from([Buffer.from(file)]), new Layout('things'), DEFINITION)).toArray();
}

it('an export reads back with its deadlines, also as UTF-16 with CRLF', async () => {
  const lines = [
    { record: { id: 1n, $expiresAt: 'mine', text: 'ä\n' }, expiresAt: new Date(5) },
    { record: { id: 2, $expiresAt: new Date(6) }, expiresAt: undefined },
  ];
  const file = lines.map(formatRecordLine).join('');
  expect(await read(file)).toMatchObject(lines);
  expect(await read(Buffer.from(`\ufeff${file.replaceAll('\n', '\r\n')}`, 'utf16le'))).toMatchObject(lines);
});

it.each([
  ['{"id":1}', 'same key'],
  ['{"n":1}', '"id" is missing'],
  ['{"id":2,"n":{}}', '"n"'],
  ['{"id":2,"x":1e999}', '"x" is Infinity'],
  ['{"id":2,"$expiresAt":5}', 'expiresAt'],
  ['[{"id":2}]', 'on each line'],
  ['{"id":2', 'not JSON'],
])('the line %s is refused with its number', async (line, problem) => {
  await expect(read(`{"id":1}\n\n${line}`)).rejects.toThrow(new RegExp(`^line 3: .*${problem}`));
});
