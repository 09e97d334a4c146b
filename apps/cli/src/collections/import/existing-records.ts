// Compares the lines of a file with the stored records.
import { isDeepStrictEqual } from 'node:util';
import type { Row } from '@synod/messages';
import { jsonOf, type Layout, parseStored, stringifyRecord } from '@synod/records';
import { expiresAtOf, type SynodError } from '@synod/sdk';
import type { StoreClient } from '@synod/store-client';
import { batchesOf } from '../../imports/batches';
import { changeRefusal } from '../../imports/existing';
import type { ImportLine } from './record-file';

interface CheckOptions {
  /** Time of the cluster. */
  readonly nowMs: number;
  readonly onProgress: (count: number) => void;
}

/** @throws {SynodError} `already-exists` if a line differs from the stored record with its key */
export async function checkChangesNothing(
  { direct }: StoreClient,
  layout: Layout,
  lines: AsyncIterable<ImportLine>,
  { nowMs, onProgress }: CheckOptions,
): Promise<void> {
  const differs = async (line: ImportLine): Promise<boolean> => {
    if (isExpired(line, nowMs)) return false;
    const key = layout.keyAt(line.draft.place);
    const { value, deadline } = await direct.get(key);
    return value !== undefined && !isStoredAs(line, { key, value, deadline });
  };
  let [count, differing] = [0, 0];
  let first: ImportLine | undefined;
  for await (const batch of batchesOf(lines)) {
    const differences = await Promise.all(batch.map(differs));
    const changes = batch.filter((_, at) => differences[at]);
    first ??= changes[0];
    differing += changes.length;
    count += batch.length;
    onProgress(count);
  }
  if (first !== undefined) throw refusalOf(first, differing);
}

/** Compares the fields, in any order, and the deadline. */
export function isStoredAs({ draft, expiresAt }: ImportLine, row: Omit<Row, 'version'>): boolean {
  if (expiresAtOf(row.deadline)?.getTime() !== expiresAt?.getTime()) return false;
  const json = jsonOf(row);
  return json === draft.json || isDeepStrictEqual(parseStored(json), draft.record);
}

export function isExpired({ expiresAt }: ImportLine, nowMs: number): boolean {
  return expiresAt !== undefined && expiresAt.getTime() <= nowMs;
}

/** Returns the refusal for a line that differs from its stored record, and for `count` such lines in all. */
export function refusalOf(line: ImportLine, count?: number): SynodError {
  return changeRefusal('record', `${keyTextOf(line)} of ${line.place}`, count);
}

/** Returns the key of a line's record, for a message. */
export function keyTextOf({ record, keyFields }: ImportLine): string {
  return stringifyRecord(Object.fromEntries(keyFields.map((field) => [field, record[field]])));
}
