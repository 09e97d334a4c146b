import { Fields, KEY_SUFFIX_BYTES } from './fields';
import { readLogFile } from './log-file';

// Source of the format: LevelDB, `db/version_edit.cc`.
const TAG = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLog: 9,
} as const;

export interface LevelTable {
  readonly level: number;
  readonly number: number;
  readonly size: number;
  readonly firstKey: Buffer;
  readonly lastKey: Buffer;
}

export interface LevelManifest {
  readonly tables: readonly LevelTable[];
  /** Number of the first journal file whose changes are not in the tables. */
  readonly logNumber: number;
}

/** Returns the files that make up a database; undefined if the manifest is damaged. */
export function readManifest(bytes: Buffer): LevelManifest | undefined {
  const { entries, rest } = readLogFile(bytes);
  if (rest === 'damaged' || entries.length === 0) return undefined;
  const tables = new Map<string, LevelTable>();
  let logNumber = 0;
  for (const edit of entries) {
    for (const fields = new Fields(edit); !fields.isAtEnd;) {
      const tag = fields.varint();
      if (tag === TAG.comparator) fields.blob();
      else if (tag === TAG.logNumber) logNumber = fields.varint();
      else if (tag === TAG.nextFile || tag === TAG.lastSequence || tag === TAG.previousLog) fields.varint();
      else if (tag === TAG.compactPointer) void [fields.varint(), fields.blob()];
      else if (tag === TAG.deletedFile) tables.delete(`${fields.varint()}/${fields.varint()}`);
      else if (tag === TAG.newFile) {
        const [level, number, size] = [fields.varint(), fields.varint(), fields.varint()];
        const key = (): Buffer => fields.blob().subarray(0, -KEY_SUFFIX_BYTES);
        tables.set(`${level}/${number}`, { level, number, size, firstKey: key(), lastKey: key() });
      } else return undefined;
    }
  }
  return { tables: [...tables.values()], logNumber };
}
