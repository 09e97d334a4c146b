import type { JsonSchema } from '@synod/records';
import { readFile } from './testing/read-file';

const [TEXT, NUMBER, DATE] = [{ type: 'string' }, { type: 'number' }, { type: 'date' }];
const DAY = new Date('2030-01-31');
const object = (properties: JsonSchema, ...required: string[]): JsonSchema => ({
  type: 'object',
  properties,
  required,
});
const list = (items: JsonSchema): JsonSchema => ({ type: 'array', items });
const either = (...anyOf: JsonSchema[]): JsonSchema => ({ anyOf });

/** Reads a file for a collection whose optional field `x` has a shape, and returns the value of that field. */
async function read(content: string, x: JsonSchema, flags = ''): Promise<unknown> {
  const { records } = await readFile(content, flags, { shape: object({ id: NUMBER, x }, 'id') });
  expect(records).toEqual([{ id: 1, x: records[0]?.['x'] }]);
  return records[0]?.['x'];
}
const cell = (text: string): string => `id,x\n1,"${text.replaceAll('"', '""')}"\n`;
const json = (text: string): string => `{"id":1,"x":${text}}\n`;

it.each<[string, JsonSchema, unknown]>([
  ['007', TEXT, '007'],
  ['', TEXT, ''],
  ['7', {}, '7'],
  ['-1.5', NUMBER, -1.5],
  ['12', { type: 'bigint' }, 12n],
  ['No', { type: 'boolean' }, false],
  ['2030-01-31', DATE, DAY],
  ['AQI=', { type: 'bytes' }, Uint8Array.of(1, 2)],
  ['["2030-01-31"]', list(DATE), [DAY]],
  ['["7"]', list(TEXT), ['7']],
  ['{"at":"2030-01-31","zip":"007"}', object({ at: DATE, zip: TEXT }), { at: DAY, zip: '007' }],
  ['', either(NUMBER, { type: 'null' }), null],
  ['', NUMBER, undefined],
  ['', { enum: ['new', 'open'] }, undefined],
  ['', { type: ['string', 'null'], pattern: '@' }, null],
  ['', { type: ['string', 'null'], pattern: '^a*$' }, ''],
  ['7', either(NUMBER, { enum: ['auto'] }), 7],
  ['2', { enum: [1, 2, null] }, 2],
  ['auto', either(NUMBER, TEXT), 'auto'],
  ['2030-01-31', either(NUMBER, DATE), DAY],
])('the cell %j with the shape %j is read by it', async (text, shape, value) => {
  expect(await read(cell(text), shape)).toEqual(value);
});

it.each<[string, JsonSchema, unknown]>([
  ['"2030-01-31T00:00:00Z"', DATE, DAY],
  ['[{"at":["2030-01-31"]}]', list(object({ at: list(DATE) })), [{ at: [DAY] }]],
  ['{"a":"2030-01-31"}', { type: 'object', additionalProperties: DATE }, { a: DAY }],
  ['12', { type: 'bigint' }, 12n],
  ['1152921504606847000', { type: 'bigint' }, 1152921504606847000n],
  ['"9007199254740993"', { type: 'bigint' }, 9007199254740993n],
  ['"7"', either(NUMBER, TEXT), '7'],
  ['7', either(NUMBER, { type: 'bigint' }), 7],
  ['{"id":"2","x":{"id":"3"}}', { $ref: '#' }, { id: 2, x: { id: 3 } }],
])('the JSON %s with the shape %j is read by it', async (text, shape, value) => {
  expect(await read(json(text), shape)).toEqual(value);
});

it.each<[string, JsonSchema, RegExp]>([
  [cell('007'), either(NUMBER, TEXT), /line 2.*allows as number and as string.*--types x:number/],
  [cell('1'), either(NUMBER, { type: 'boolean' }), /as number and as boolean/],
  [cell('2030-01-31 12:00:00'), either(DATE, TEXT), /as date and as string/],
  [cell('2030-01-31 12:00:00'), DATE, /--utc/],
  [cell('01/02/2030'), DATE, /line 2.*is no date/],
  [json('9007199254740993'), NUMBER, /line 1.*9007199254740992 as a number/],
  [json('7'), TEXT, /line 1.*shape/],
  [json('null'), DATE, /line 1.*shape/],
  ['id,x\n,1\n', NUMBER, /"id" is empty, but belongs to the key/],
  ['id,x,x.a\n1,{},2\n', object({ a: NUMBER }), /a column of its own/],
])('%j is refused for the shape %j', async (content, shape, problem) => {
  await expect(read(content, shape)).rejects.toThrow(problem);
});

it.each<[JsonSchema, unknown]>([
  [{ type: ['string', 'null'] }, null],
  [{}, null],
  [TEXT, ''],
  [NUMBER, undefined],
])('an empty cell without quotes, with the shape %j, is %j', async (shape, value) => {
  expect(await read('id,x\n1,\n', shape)).toBe(value);
});

it('the flags for values need no --types, and --types decides between the types of a union', async () => {
  expect(await read(cell('2030-01-31 00:00:00'), DATE, '--utc')).toEqual(DAY);
  expect(await read(cell('1.234,5'), NUMBER, '--decimal ,')).toBe(1234.5);
  expect(await read(cell('NULL'), TEXT, '--null NULL')).toBeUndefined();
  expect(await read(cell('007'), either(NUMBER, TEXT), '--types x:string')).toBe('007');
});

it('columns with dots fill the objects of the shape', async () => {
  const address = object({ zip: TEXT, geo: object({ lat: NUMBER }, 'lat') });
  expect(await read('id,x.zip,x.geo.lat\n1,01067,51.5\n', address)).toEqual({ zip: '01067', geo: { lat: 51.5 } });
  expect(await read('id,x.zip,x.geo.lat\n1,01067,\n', address)).toEqual({ zip: '01067' });
  expect(await read('id,x.zip,x.geo.lat\n1,,\n', either(address, { type: 'null' }))).toBeNull();
});

it('the shape decides about a type, and not the stored records', async () => {
  const situation = { shape: object({ id: NUMBER, n: NUMBER }), stored: { id: 2, n: 'old' } };
  expect((await readFile('id,n\n1,7\n', '', situation)).records).toEqual([{ id: 1, n: 7 }]);
});
