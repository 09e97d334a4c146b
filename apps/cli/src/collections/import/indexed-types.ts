import { type Declaration, type Fields, indexSearchOf, RecordShape, valuesAt } from '@synod/records';
import type { Collection, CollectionInfo, RecordCondition } from '@synod/sdk';
import { type FieldType, typeOf } from './literal';

/** Number of records that are read from each end of an index. Values sort by type, so different types show at the ends. */
const SAMPLE_RECORDS = 20;

/** Types in the fields of a key and of indexes. A query for the number 7 does not find the text "7", so an import compares them, unless a shape states them. */
export class IndexedTypes {
  /** Place of the first value of each type, by field. */
  private readonly fields = new Map<string, Map<FieldType, string>>();

  constructor({ key, indexes, shape }: Declaration) {
    const known = typeof shape === 'object' ? new RecordShape(shape) : undefined;
    for (const field of [...key, ...indexes.flatMap(({ fields }) => fields)])
      if (known?.fieldAt(field)?.types === undefined) this.fields.set(field, new Map());
  }

  add(record: Fields, place = ''): void {
    for (const [field, types] of this.fields) {
      for (const value of valuesAt(record, field))
        if (value != null && !types.has(typeOf(value))) types.set(typeOf(value), place);
    }
  }

  /** Describes each type that the stored records do not have in its field. */
  differencesFrom(stored: IndexedTypes): string[] {
    return [...this.fields].flatMap(([field, types]) => {
      const known = [...(stored.fields.get(field)?.keys() ?? [])];
      return [...types]
        .filter(([type]) => known.length > 0 && !known.includes(type))
        .map(
          ([type, place]) =>
            `${place}: the field ${JSON.stringify(field)} has the type ${type}, but stored records have ${known.join(' and ')} (--types ${field}:${known[0]} converts it)`,
        );
    });
  }

  /** Describes each field with several types. */
  mixtures(): string[] {
    return [...this.fields]
      .filter(([, types]) => types.size > 1)
      .map(([field, types]) => {
        const list = [...types].map(([type, place]) => `${type} (${place})`).join(' and ');
        return `the field ${JSON.stringify(field)} has the types ${list}; a query matches only one, and --types converts them`;
      });
  }
}

/** Yields the records at both ends of the key and of each index. */
export async function* sampleOf(collection: Collection, info: CollectionInfo): AsyncGenerator<Fields> {
  const ready = info.indexes
    .filter(({ state, words }) => state === 'ready' && words === undefined)
    .map(({ name }) => name);
  for (const index of ['key', ...ready]) {
    const { condition, options } = indexSearchOf(info, index);
    const query = collection.find(condition as RecordCondition<Fields>, options);
    for (const reverse of [false, true]) yield* (await query.page({ limit: SAMPLE_RECORDS, reverse })).records;
  }
}
