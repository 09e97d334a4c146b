// An entry of an index with `stores` holds a copy of its record, with only the key, the indexed fields and the stored ones. The copy has
// the form of a record's row, so a query reads both with the same code. Invariant `copies-answer-as-records`: every reading of a copied
// path finds the same in the copy as in the record. So the copy keeps missing fields missing, and keeps the names that make a path unclear.
import { topNamesOf } from './conditions/unclear-paths';
import type { DeclaredIndex } from './definition';
import { type Fields, isPlain, stringifyRecord } from './record-json';

/** Size of the JSON of one copy, and of the copies in all entries that one record has in an index. */
export const COPY_BYTES_MAX = { entry: 8 << 10, record: 256 << 10 } as const;

/** Cuts objects down to some paths. */
class Projection {
  /** Names from which a reading of some path starts. */
  private readonly names: ReadonlySet<string>;
  private readonly inner = new Map<string, Projection>();

  constructor(private readonly paths: readonly string[]) {
    this.names = new Set(paths.flatMap(topNamesOf));
  }

  /** Reports whether the result has all that a path can find. */
  keeps(path: string): boolean {
    return this.paths.some((kept) => path.startsWith(kept) && (path === kept || path[kept.length] === '.'));
  }

  of(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((element) => this.of(element));
    if (!isPlain(value)) return value;
    const fields: [string, unknown][] = [];
    for (const name of Object.keys(value)) {
      // A path below a kept field can also mean a field with a dot in its name.
      if (!this.names.has(name) && !(name.includes('.') && this.keeps(name))) continue;
      fields.push([name, this.keeps(name) ? value[name] : this.below(name).of(value[name])]);
    }
    return Object.fromEntries(fields);
  }

  private below(name: string): Projection {
    return this.inner.getOrInsertComputed(name, () => {
      const longer = this.paths.filter((path) => path.startsWith(`${name}.`));
      return new Projection(longer.map((path) => path.slice(name.length + 1)));
    });
  }
}

const projections = new WeakMap<DeclaredIndex, Projection>();

/** @param key fields of the collection's key */
function projectionOf(index: DeclaredIndex, key: readonly string[]): Projection {
  return projections.getOrInsertComputed(
    index,
    ({ fields, stores = [] }) => new Projection([...key, ...fields, ...stores]),
  );
}

/** Reports whether the copies in an index have all that some paths can find in their records. */
export function copiesHave(index: DeclaredIndex, key: readonly string[], paths: readonly string[]): boolean {
  const projection = projectionOf(index, key);
  return index.stores !== undefined && paths.every((path) => projection.keeps(path));
}

/** Returns the JSON of a record's copy. */
export function copyText(index: DeclaredIndex, key: readonly string[], record: Fields): string {
  return stringifyRecord(projectionOf(index, key).of(record));
}
