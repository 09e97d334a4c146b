// Rows of a collection, below its prefix (`FORMATS.collectionRows`):
//
//   key                     value
//   (nothing)               definition
//   i ID                    progress of the index's build
//   i ID FIELDS KEY         entry: the place of its record, and of the record's previous entry in this index
//   i ID FIELDS             the same in a unique index, unless a field is null
//   i ID FIELDS TERM KEY    entry of a word index: the place of its record, and a byte for each field (words/terms.ts)
//   p NAME                  progress of a migration
//   r KEY                   record: the entries that expire with it, and its JSON
//
// In an index with `stores`, a copy of the record stands between the two places: `s`, its size in two bytes, and a value like that of a
// record (stored-fields.ts). An entry does not show a deadline, so the entries of an expiring record have no copy.
//
// A key holds each field in its direction (direction.ts). The previous entry is chosen and named as if the index had no directions.
import {
  collectionPrefix,
  decodeDependents,
  encodeDependents,
  ENTRY_MARK,
  KEY_BYTES_MAX,
  Namespace,
  PROGRESS_MARK,
  TRANSACTION_KEYS_MAX,
  VALUE_BYTES_MAX,
} from '@synod/messages';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { matchesAsIndexed } from './conditions/condition';
import { textsAt } from './conditions/field-values';
import { checkName, hasDescendingKeys, hasDirections, type Index, orderIn, whereOf } from './definition';
import { directed } from './direction';
import { collectionError, describe, FieldError, naming } from './field-error';
import { tuplesOf } from './index-tuples';
import { type Fields, parseStored, stringifyRecord } from './record-json';
import { COPY_BYTES_MAX, copyText } from './stored-fields';
import { decodeTuple, encodeElement, inverted, NULL, type Packed, packed, unpacked } from './tuple';
import { markedTerms } from './words/terms';

/** Key of a row without the collection's prefix. */
export type Place = Packed;

/** Part of a buffer, from `start` up to `end`. */
export interface ByteRange {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** Row of an index. */
export interface IndexEntry {
  readonly index: Index;
  readonly place: Place;
  readonly value: Packed;
  /** Whether the place lacks the record's key, so that two records can compete for it. */
  readonly isUnique: boolean;
}

export const DEFINITION: Place = '';
export const RECORDS: Place = 'r';
export const ENTRIES: Place = ENTRY_MARK;
/** Maximum number of words of one record in one index. A write that replaces them all must fit into a transaction. */
export const WORDS_MAX = 30_000;
/** Encoding of an empty list of dependents. */
const NO_DEPENDENTS = '\0';
/** Byte with which a copy begins, and size of that byte with the copy's size. The place of an entry begins with another byte. */
const COPY = { mark: 0x73, headBytes: 3 } as const;

/** Returns the place with which all rows of an index begin. */
export function indexPlace(id: number): Place {
  return ENTRIES + String.fromCharCode(id >>> 24, (id >>> 16) & 0xff, (id >>> 8) & 0xff, id & 0xff);
}

/** Returns `RECORDS` for the key of a record, the id of the index for that of an entry, and undefined for any other. */
export function recordsOrIndexOf(key: Buffer, prefixLength: number): Place | number | undefined {
  const mark = key.toString('latin1', prefixLength, prefixLength + 1);
  if (mark === RECORDS) return RECORDS;
  const isEntry = mark === ENTRIES && key.length > prefixLength + indexPlace(0).length;
  return isEntry ? key.readUInt32BE(prefixLength + 1) : undefined;
}

/** Returns the place of the entry with the values `tuple` for the record at `place`. */
export function entryPlace(index: Index, tuple: readonly Packed[], place: Place): Place {
  if (!hasDirections(index)) return undirectedPlace(index, tuple, place);
  const fields = index.fields.map((field, at) => directed(tuple[at] as Packed, orderIn(index, field)));
  const key = keyInEntry(index, tuple, place);
  return indexPlace(index.id) + fields.join('') + (hasDescendingKeys(index) ? inverted(key) : key);
}

function undirectedPlace(index: Index, tuple: readonly Packed[], place: Place): Place {
  return indexPlace(index.id) + tuple.join('') + keyInEntry(index, tuple, place);
}

function keyInEntry({ unique }: Index, tuple: readonly Packed[], place: Place): Packed {
  return unique && !tuple.includes(NULL) ? '' : place.slice(RECORDS.length);
}

/** Returns the bytes with which the value of an entry names its record. */
export function pointerTo(place: Place): Packed {
  return String.fromCharCode(place.length >> 8, place.length & 0xff) + place;
}

export function progressPlace(id: string): Place {
  return PROGRESS_MARK + encodeElement(id, 'id');
}

/** Returns the places that the value of an entry names. `previous` is empty in a record's first entry. */
export function decodeEntry(value: Buffer): { readonly record: Place; readonly previous: Place } {
  const end = 2 + value.readUInt16BE();
  const previous = copyEnd({ bytes: value, start: 0, end: value.length }, end);
  return { record: value.toString('latin1', 2, end), previous: packed(value, previous) };
}

export function isFirstEntry(value: ByteRange): boolean {
  const end = recordPlaceEnd(value);
  return end === value.end || copyEnd(value, end) === value.end;
}

/** Returns the copy of the record in the value of an entry; undefined if it has none. The index must have `stores`. */
export function copyIn(value: ByteRange): ByteRange | undefined {
  const start = recordPlaceEnd(value);
  const end = copyEnd(value, start);
  if (end > value.end) throw malformedEntry();
  return end === start ? undefined : { bytes: value.bytes, start: start + COPY.headBytes, end };
}

/** Returns the offset after the copy that begins at `at`; `at` itself if none does. */
function copyEnd({ bytes, end }: ByteRange, at: number): number {
  if (at + COPY.headBytes > end || bytes[at] !== COPY.mark) return at;
  return at + COPY.headBytes + (((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number));
}

/** Returns the place of the record that the value of an entry names. */
export function linkedPlace(value: ByteRange): ByteRange {
  return { bytes: value.bytes, start: value.start + 2, end: recordPlaceEnd(value) };
}

function recordPlaceEnd({ bytes, start, end }: ByteRange): number {
  const size = ((bytes[start] as number) << 8) | (bytes[start + 1] as number);
  if (start + 2 + size <= end && size <= KEY_BYTES_MAX) return start + 2 + size;
  throw malformedEntry();
}

function malformedEntry(): SynodError {
  return new SynodError('corrupt', 'an entry of an index is malformed; run "synod collection check"');
}

/** Returns the key of the record that a row lists; undefined if the row is no index entry. Accepts any bytes. */
export function linkedKey(
  prefix: Buffer,
  { key, value }: { readonly key: Buffer; readonly value: Buffer },
): Buffer | undefined {
  const size = key[prefix.length] === ENTRIES.charCodeAt(0) && value.length > 2 ? value.readUInt16BE() : Infinity;
  if (prefix.length + size > KEY_BYTES_MAX) return undefined;
  const end = Math.min(2 + size, value.length);
  const linked = Buffer.allocUnsafe(prefix.length + end - 2);
  linked.set(prefix);
  for (let from = 2, to = prefix.length; from < end; from++, to++) linked[to] = value[from] as number;
  return linked;
}

/** Returns the JSON in the row of a record. */
export function jsonOf(row: { readonly key: Buffer; readonly value: Buffer }): string {
  const { value } = row;
  return value[0] === 0 ? value.toString('utf8', 1) : decodeDependents(row.key, value).rest.toString();
}

/** Reports whether the entries of a record expire with it, and so have no copies. */
export function hasDependents({ value }: { readonly value: Buffer }): boolean {
  return value[0] !== 0;
}

export function recordOf(row: { readonly key: Buffer; readonly value: Buffer }): Fields {
  return parseStored(jsonOf(row));
}

/** Converts between the records of one collection and its rows. All errors name the collection. */
export class Layout {
  /** Name of the collection within its namespace. */
  readonly name: string;
  readonly prefix: Buffer;
  private readonly packedPrefix: Packed;

  /** @param qualifiedName name as `Namespace.qualify` gives it */
  constructor(readonly qualifiedName: string) {
    this.name = Namespace.split(qualifiedName).name;
    checkName(this.name, 'a collection');
    this.prefix = collectionPrefix(qualifiedName);
    this.packedPrefix = packed(this.prefix);
  }

  /** Returns the layout for a name that an application has given, which cannot reach into another namespace. */
  static in(namespace: Namespace, name: unknown): Layout {
    checkName(name, 'a collection');
    return new Layout(namespace.qualify(name));
  }

  keyAt(place: Place): Buffer {
    return unpacked(this.packedPrefix + place);
  }

  placeOf(key: Buffer): Place {
    return packed(key, this.prefix.length);
  }

  /** Returns the place of the record that has the key fields of `given`. */
  recordPlace(key: readonly string[], given: unknown): Place {
    if (typeof given !== 'object' || given === null)
      throw this.error('invalid-argument', `the key is ${describe(given)}: pass an object with ${key.join(', ')}`);
    return naming(this.name, () => {
      let place = RECORDS;
      for (const field of key) {
        const value = (given as Fields)[field];
        if (value == null) throw new FieldError(field, 'is missing or null, but belongs to the key');
        place += encodeElement(value, field);
      }
      return this.checkSize(place, 'the key', key);
    });
  }

  /** Returns the key fields of the record at a place. */
  keyFields(key: readonly string[], place: Place): Fields {
    const values = decodeTuple(place.slice(RECORDS.length));
    return Object.fromEntries(key.map((field, at) => [field, values[at]]));
  }

  /** Returns the key of the record at a place, for a message. */
  keyText(key: readonly string[], place: Place): string {
    return stringifyRecord(this.keyFields(key, place));
  }

  /**
   * Returns the entries of the record at `place` in one index. Only a partial index or a word index may have none.
   * @param key fields of the collection's key. Without them the entries hold no copies, as befits an expiring record.
   */
  entriesOf(index: Index, place: Place, record: Fields, key?: readonly string[]): IndexEntry[] {
    if (index.where !== undefined && !matchesAsIndexed(whereOf(index), record)) return [];
    const tuples = naming(this.name, () => tuplesOf(index, record));
    if (index.words !== undefined) return this.wordEntries(index, tuples[0] as Packed[], place, record);
    const copy = index.stores && key ? this.copyOf(index, key, record, tuples.length) : '';
    return tuples.map((tuple, at) => {
      const own = entryPlace(index, tuple, place);
      this.checkSize(own, `an entry of the index ${index.name}`, index.fields, index.name);
      const previous = at === 0 ? '' : undirectedPlace(index, tuples[at - 1] as Packed[], place);
      return {
        index,
        place: own,
        value: pointerTo(place) + copy + previous,
        isUnique: index.unique && !tuple.includes(NULL),
      };
    });
  }

  private copyOf(index: Index, key: readonly string[], record: Fields, entryCount: number): Packed {
    const value = Buffer.from(NO_DEPENDENTS + copyText(index, key, record));
    const size = value.length - NO_DEPENDENTS.length;
    if (size <= COPY_BYTES_MAX.entry && size * entryCount <= COPY_BYTES_MAX.record)
      return String.fromCharCode(COPY.mark, value.length >> 8, value.length & 0xff) + packed(value);
    const names = [...new Set([...key, ...index.fields, ...(index.stores ?? [])])].join(', ');
    const limit =
      size > COPY_BYTES_MAX.entry
        ? `: at most ${COPY_BYTES_MAX.entry}`
        : ` in each of ${entryCount} entries: at most ${COPY_BYTES_MAX.record} in all`;
    const problem = `the fields that the index ${index.name} carries (${names}) have ${size} bytes${limit}`;
    throw this.error('invalid-argument', problem, { reason: 'value-too-large', index: index.name });
  }

  private wordEntries(index: Index, tuple: readonly Packed[], place: Place, record: Fields): IndexEntry[] {
    const { name, fields, words = [] } = index;
    const terms = markedTerms(words.map((field) => textsAt(record, { field, ignoreCase: false })));
    if (terms.length > WORDS_MAX) {
      const problem = `the record has ${terms.length} different words in ${words.join(', ')}: the index ${name} allows ${WORDS_MAX}`;
      throw this.error('invalid-argument', problem, { reason: 'value-too-large', index: name });
    }
    const [base, key, pointer] = [indexPlace(index.id) + tuple.join(''), place.slice(RECORDS.length), pointerTo(place)];
    const [what, named] = [`an entry of the index ${name}`, [...fields, ...words]];
    return terms.map(([term, marks]) => ({
      index,
      place: this.checkSize(base + term + key, what, named, name),
      value: pointer + marks,
      isUnique: false,
    }));
  }

  /** @param dependents entries that the shard deletes when the record expires */
  recordValue(json: string, dependents: readonly Place[]): Buffer {
    if (dependents.length > TRANSACTION_KEYS_MAX) {
      const limit = `one that expires may have ${TRANSACTION_KEYS_MAX}`;
      throw this.error('invalid-argument', `the record has ${dependents.length} index entries: ${limit}`);
    }
    const value =
      dependents.length === 0
        ? Buffer.from(NO_DEPENDENTS + json)
        : Buffer.concat([encodeDependents(dependents.map((place) => this.keyAt(place))), Buffer.from(json)]);
    if (value.length <= VALUE_BYTES_MAX) return value;
    const parts = dependents.length === 0 ? '' : ' with the index entries that expire with it';
    throw this.error('invalid-argument', `the record has ${value.length} bytes${parts}: at most ${VALUE_BYTES_MAX}`, {
      reason: 'value-too-large',
    });
  }

  dependentsOf(row: { readonly key: Buffer; readonly value: Buffer }): Place[] {
    return decodeDependents(row.key, row.value).keys.map((key) => this.placeOf(key));
  }

  checkSize(place: Place, what: string, fields: readonly string[], index?: string): Place {
    const bytesMax = KEY_BYTES_MAX - this.prefix.length;
    if (place.length <= bytesMax) return place;
    throw this.error(
      'invalid-argument',
      `${what} (${fields.join(', ')}) has ${place.length} bytes: at most ${bytesMax}`,
      { reason: 'value-too-large', ...(index && { index }) },
    );
  }

  error(kind: ErrorKind, problem: string, details?: SynodError['details']): SynodError {
    return collectionError(this.name, kind, problem, details);
  }
}
