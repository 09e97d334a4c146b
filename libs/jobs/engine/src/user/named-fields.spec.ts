// No form of an emitted value has a place for the named fields of bytes, a Date or an array.
import { FORMATS } from '@synod/runtime';
import { cellsFor, jsonOf } from '../output/table/cells';
import { Graph } from '../pipeline/plan/builder';
import { encodeKey } from '../pipeline/rows/keys';
import { GroupIndex } from '../pipeline/shuffles/group-index';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { asJson, asKey, asStored, asText, asTextOrBytes } from '../values/encoding';
import { distinctText, valueCodec } from './shuffled-values';

const LOST = "its field 'note' would be lost";
const noted = <T extends object>(value: T): T => Object.assign(value, { note: 1 });
const marked = valueCodec({ ...DEFAULT_SETTINGS, valueFormat: FORMATS.shuffledValues }).encode;

it.each<[string, (value: unknown) => unknown]>([
  ['a key of a job', asKey],
  ['text', asText],
  ['a text file', asTextOrBytes],
  ['JSON', asJson],
  ['a field of JSON', (v) => asJson({ list: [v] })],
  ['a key of the store', asStored],
  ['the reducer distinct', distinctText],
  ['format 1 of the shuffle', valueCodec(DEFAULT_SETTINGS).encode],
  ['format 2 of the shuffle', marked],
  ['a row without columns', (v) => jsonOf({ v })],
  ['a column without a type', (v) => cellsFor([{ name: 'v' }])({ v })],
  ['a binary column', (v) => cellsFor([{ name: 'v', type: 'binary' }])({ v })],
])('%s takes bytes, but not with a named field', (_, encode) => {
  for (const bytes of [Buffer.alloc(0), Buffer.from('a'), new Uint8Array(1_000).fill(97).subarray(1)]) {
    expect(() => encode(bytes)).not.toThrow();
    expect(() => encode(noted(bytes))).toThrow(LOST);
  }
});

it('a table refuses a Date with a named field, and an array of Dates with one', () => {
  for (const v of [noted(new Date(0)), noted([new Date(0)])]) {
    expect(() => jsonOf({ v })).toThrow(LOST);
    expect(() => cellsFor([{ name: 'v' }])({ v })).toThrow(LOST);
  }
});

it('a key of a pipeline must not be a Date or bytes with a named field, even if its group exists', () => {
  const groups = new GroupIndex(encodeKey);
  for (const key of [new Date(0), Buffer.from('a')]) {
    expect(groups.of(key)).toBe(encodeKey(key));
    noted(key);
    expect(() => groups.of(key)).toThrow(LOST);
    expect(() => encodeKey([1, key])).toThrow(LOST);
  }
});

it('a parameter of SQL must not be a Date or bytes with a named field', () => {
  const { read, sql } = new Graph({}, 0).context;
  const rows = read({ files: 'rows.jsonl' });
  for (const v of [new Date(0), Buffer.from('a')]) {
    expect(() => sql({ rows }, 'SELECT $v FROM rows', { v })).not.toThrow();
    expect(() => sql({ rows }, 'SELECT $v FROM rows', { v: noted(v) })).toThrow(
      'the value v of sql has the field "note"',
    );
  }
});
