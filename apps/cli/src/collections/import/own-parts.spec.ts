import { mkdtempDisposable, open, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { definePipeline, runLocal } from '@synod/engine';
import { readHandle } from './testing/read-file';

const COLUMNS = {
  id: 'integer',
  phone: 'string',
  price: 'decimal(9,2)',
  big: 'bigint',
  at: 'timestamp',
  day: 'date',
  bytes: 'binary',
  tags: 'json',
} as const;
const FULL = {
  phone: '+47',
  price: 1.1,
  big: 5n,
  at: new Date(1),
  day: '2026-01-31',
  bytes: Uint8Array.of(1),
  tags: ['a'],
};
const NULLS = Object.fromEntries(Object.keys(FULL).map((name) => [name, null]));
const RECORDS = [
  { id: 1, ...FULL },
  { id: 2, ...NULLS },
  { id: 3, ...FULL, phone: '', tags: '7', bytes: new Uint8Array() },
];

it.each(['csv', 'jsonl'] as const)('a part of an output in %s is imported with its text and types', async (format) => {
  await using root = await mkdtempDisposable(path.join(tmpdir(), 'synod-import-test-'));
  const files = path.join(root.path, 'seed.jsonl');
  const folder = path.join(root.path, 'out');
  await writeFile(files, '{}\n');
  const pipeline = definePipeline(({ read }) =>
    read({ files })
      .flatMap(() => RECORDS)
      .write({ folder, format, columns: COLUMNS }),
  );
  await runLocal(pipeline);
  const name = path.join(folder, `part-00000.${format}`);
  await using handle = await open(name);
  expect((await readHandle(handle, '', { name })).records).toEqual(RECORDS);
});
