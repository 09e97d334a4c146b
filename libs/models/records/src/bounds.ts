import { collectionOf, definitionKeyOf, slotsOf, type Span } from '@synod/messages';
import type { Definition } from './definition';
import { undirected } from './direction';
import { ENTRIES, indexPlace, RECORDS } from './layout';
import { stringifyRecord } from './record-json';
import { decodeTuple, type Packed, packed, splitTuple, unpacked } from './tuple';

/** Place at which an ordered shard begins or ends. */
export interface Bound {
  readonly collection: string;
  /** Name of the index; `#ID` if the name is unknown; `key` among the records; null elsewhere. */
  readonly index: string | null;
  /** Values of the index's fields and of the key, as a JSON array. `…` follows if the place has only the beginning of the last value. */
  readonly key: string;
}

const KEY_CHARACTERS_MAX = 32;
/** Bytes that complete the beginning of a value: the end of a text in either direction, or the rest of a number. */
const ENDINGS = ['', '\0', '\xff', ...[2, 3, 4, 5, 6, 7].map((count) => '\0'.repeat(count))];

/** Describes a place. Returns null for a hash slot, and for the two ends of all collections. */
export function boundAt(place: Packed, definitions?: ReadonlyMap<string, Definition>): Bound | null {
  const bytes = unpacked(place);
  const collection = collectionOf(bytes);
  if (collection === undefined) return null;
  const rest = packed(bytes, definitionKeyOf(bytes)?.length);
  if (rest.startsWith(RECORDS)) return { collection, index: 'key', key: tupleText(rest.slice(RECORDS.length)) };
  const headSize = indexPlace(0).length;
  if (!rest.startsWith(ENTRIES) || rest.length < headSize) return { collection, index: null, key: tupleText(rest) };
  const id = unpacked(rest).readUInt32BE(ENTRIES.length);
  const index = definitions?.get(collection)?.indexes.find((each) => each.id === id)?.name ?? `#${id}`;
  return { collection, index, key: tupleText(rest.slice(headSize)) };
}

/** Formats a span, such as `0–1023` or `orders byTime [7,1] – orders key [40]`. The text contains users' keys, so the caller escapes it. */
export function spanText(span: Span, definitions?: ReadonlyMap<string, Definition>): string {
  const slots = slotsOf(span);
  if (slots !== undefined) return `${slots[0]}–${slots[1] - 1}`;
  const bounds = [span.start, span.end].map((place) => boundAt(place, definitions));
  return bounds.every((bound) => bound === null) ? 'collections' : bounds.map(boundText).join(' – ');
}

/** Names a row of a collection for an error; undefined for any other key. Shows no indexed value, which may be a secret. */
export function rowText(key: Buffer): string | undefined {
  const bound = boundAt(packed(key));
  if (bound === null) return undefined;
  const owner = `of the collection ${bound.collection}`;
  if (bound.index === 'key') return `the record ${bound.key} ${owner}`;
  if (bound.index !== null) return `an index ${owner}`;
  return bound.key === '' ? `the declaration ${owner}` : `the progress of a bulk change ${owner}`;
}

function boundText(bound: Bound | null): string {
  if (bound === null) return '…';
  const characters = Array.from(bound.key);
  // Neighbouring keys often differ only at their ends.
  if (characters.length > KEY_CHARACTERS_MAX)
    characters.splice(KEY_CHARACTERS_MAX / 2, characters.length - KEY_CHARACTERS_MAX, '…');
  return [bound.collection, bound.index, characters.join('')].filter(Boolean).join(' ');
}

function tupleText(tuple: Packed): string {
  if (tuple === '') return '';
  for (const ending of ENDINGS) {
    const text = valuesText(tuple + ending);
    if (text !== undefined && ending === '') return text;
    if (text?.includes('\ufffd') === false) return `${text}…`;
  }
  // A cut for load may come from the bound of a query, which can be any bytes.
  return `0x${unpacked(tuple).toString('hex')}`;
}

/** Formats a whole tuple; undefined for other bytes. */
function valuesText(tuple: Packed): string | undefined {
  try {
    const values = decodeTuple(splitTuple(tuple).map(undirected).join('')).map((value) =>
      value instanceof Date ? value.toISOString() : value,
    );
    return stringifyRecord({ values }).slice('{"values":'.length, -1);
  } catch {
    return undefined;
  }
}
