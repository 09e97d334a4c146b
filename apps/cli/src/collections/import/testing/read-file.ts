import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Fields, type JsonSchema, Layout, withDeclaration } from '@synod/records';
import { Command } from 'commander';
import { withExistingOptions } from '../../../imports/existing';
import type { Heading } from '../../export-lines';
import { IndexedTypes } from '../indexed-types';
import { openInput } from '../input-file';
import { type FileOptions, withFileOptions } from '../options';
import { type CheckedFile, checkRecordFile, type ImportLine } from '../record-file';

interface Situation {
  readonly name?: string;
  readonly key?: string;
  readonly stored?: Fields;
  readonly shape?: JsonSchema;
  /** Content that overwrites the file after its check. */
  readonly later?: string;
}

interface Result extends Pick<CheckedFile, 'notes'> {
  readonly heading: Heading | undefined;
  readonly lines: ImportLine[];
  readonly records: Fields[];
}

/** Checks and reads a file as an import does, for a collection with the key `id` and an index of `n`. */
export async function readFile(content: string | Buffer, flags = '', situation: Situation = {}): Promise<Result> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-import-test-'));
  const handle = await open(path.join(folder, 'file'), 'w+');
  try {
    await handle.writeFile(content);
    return await readHandle(handle, flags, situation);
  } finally {
    await handle.close();
    await rm(folder, { recursive: true });
  }
}

/** Reads an open file like `readFile`. */
export async function readHandle(
  handle: FileHandle,
  flags: string,
  { name = '-', key = 'id', stored, shape, later }: Situation = {},
): Promise<Result> {
  const command = withFileOptions(withExistingOptions(new Command().exitOverride(), 'record'));
  const options = command.parse(flags.split(' ').filter(Boolean), { from: 'user' }).opts<FileOptions>();
  const definition = withDeclaration('things', undefined, {
    key: [key],
    shape,
    indexes: [{ name: 'byN', fields: ['n'], unique: false }],
  });
  const layout = new Layout('things');
  const storedKeys = stored === undefined ? [] : [layout.recordPlace([key], stored)];
  const destination = { layout, definition, isNew: false, storedTypes: new IndexedTypes(definition), storedKeys };
  destination.storedTypes.add(stored ?? {});
  const file = await openInput(handle, name, options);
  const checked = await checkRecordFile(file, destination, options, () => undefined);
  if (later !== undefined) await handle.write(later, 0);
  const lines: ImportLine[] = [];
  for await (const line of checked.lines()) lines.push(line);
  return { ...checked, heading: file.heading, lines, records: lines.map(({ record }) => record) };
}
