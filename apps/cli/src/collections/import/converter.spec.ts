import { readFile } from './testing/read-file';

const OID = '65a1b2c3d4e5f60718293a4b';
const document = (json: string): string => `{"id":{"$oid":"${OID}"},"x":${json}}`;
const row = (cell: string): string => `id;x\na;${cell}\n`;

describe('Extended JSON', () => {
  it.each([
    ['{"$numberInt":"3"}', 3],
    ['[{"$numberLong":"12"}]', [12]],
    ['{"$numberLong":"9007199254740993"}', 9007199254740993n],
    ['1152921504606847000', 1152921504606847000n],
    ['{"$numberDouble":"-0.0"}', -0],
    ['{"a":{"$numberDecimal":"9.99"}}', { a: 9.99 }],
    ['{"$date":{"$numberLong":"-157680000000"}}', new Date(-157680000000)],
    ['{"$date":{"$numberLong":1000}}', new Date(1000)],
    ['{ "$date" : 1000 }', new Date(1000)],
    ['{"$date":"1970-01-01T00:00:00.1Z"}', new Date(100)],
    ['{"$binary":{"base64":"AQI=","subType":"00"}}', new Uint8Array([1, 2])],
    ['{"$binary":"AAECAwQFBgcICQoLDA0ODw==","$type":"04"}', '00010203-0405-0607-0809-0a0b0c0d0e0f'],
    ['{"$timestamp":{"t":1,"i":2}}', 2n ** 32n + 2n],
    ['{"$undefined":true}', null],
  ])('%s is converted', async (json, x) => {
    expect((await readFile(document(json))).records).toEqual([{ id: OID, x }]);
  });

  it.each([
    ['{"$numberDecimal":"0.12345678901234567890"}', '--types x:string'],
    ['0.12345678901234567890', '--allow-rounding'],
    ['{"$numberDouble":"NaN"}', '--null'],
    ['{"$numberInt":"3.5"}', 'no valid $numberInt'],
    ['{"$numberInt":"3","a":1}', 'no valid $numberInt'],
    ['{"$date":{"$numberLong":"9223372036854775807"}}', 'no date'],
    ['00000000000000000001', 'not JSON'],
  ])('%s is refused', async (json, problem) => {
    await expect(readFile(document(json))).rejects.toThrow(problem);
  });

  it('the report counts each kind of conversion', async () => {
    const file = document('[{"$numberInt":"1"},{"$numberInt":"2"},{"$minKey":1},1e-999]');
    expect((await readFile(file, '--allow-rounding')).notes).toEqual([
      "read the file as MongoDB's Extended JSON",
      '"id": $oid to string (1 value)',
      '"x": $numberInt to number (2 values)',
      '"x": $minKey kept as an object (1 value)',
      '"x": decimal to number, rounded (1 value)',
    ]);
  });

  it('a file that may be an export is refused for its wrappers, until a flag or a later line decides', async () => {
    const file = '{"id":1,"x":{"$numberInt":"3"}}\n';
    const records = [{ x: { $numberInt: '3' } }];
    await expect(readFile(file)).rejects.toThrow(/line 1 .*--extended-json.*--no-extended-json/);
    expect(await readFile(file, '--no-extended-json')).toMatchObject({ records });
    expect((await readFile(file, '--extended-json')).records).toMatchObject([{ x: 3 }]);
    expect((await readFile(file + document('4'), '--allow-mixed-types')).records).toMatchObject([{ x: 3 }, { x: 4 }]);
  });
});

describe('--types', () => {
  it.each([
    ['007', 'string', '007'],
    ['', 'string', null],
    ['""', 'string', ''],
    ['', 'number', null],
    ['\\N', 'string --null \\N', null],
    ['1.234,5', 'number --decimal ,', 1234.5],
    ['1.234', 'number --decimal .', 1.234],
    ['9007199254740993', 'bigint', 9007199254740993n],
    ['FALSE', 'boolean', false],
    ['1970-01-01 00:00:01', 'date --utc', new Date(1000)],
    ['1970-01-01T00:00:00.0019Z', 'date --allow-rounding', new Date(1)],
    ['[9007199254740993,{"$numberInt":"3"}]', 'json', [9007199254740993n, 3]],
  ])('reads %j as %s', async (cell, type, x) => {
    expect((await readFile(row(cell), `--types x:${type}`)).records).toEqual([{ id: 'a', x }]);
  });

  it.each([
    ['9007199254740993', 'number', '--types x:bigint'],
    ['1,5', 'number', '--decimal'],
    ['1.234', 'number', '--decimal'],
    ['1.5', 'number --decimal ,', 'has a point'],
    ['0x10', 'number', 'no finite number'],
    ['1.23E+17', 'bigint', 'no integer'],
    ['maybe', 'boolean', 'no boolean'],
    ['01/02/2030', 'date', 'no date'],
    ['2030-02-30', 'date', 'no date'],
    ['2030-01-01 12:00', 'date', '--utc'],
    ['2030-01-01T00:00:00.0001Z', 'date', '--allow-rounding'],
    ['a b', 'bytes', 'not base64'],
    ['1,"b":2', 'json', 'not JSON'],
  ])('refuses %j as %s', async (cell, type, problem) => {
    await expect(readFile(row(cell), `--types x:${type}`)).rejects.toThrow(
      new RegExp(`^line 2: the field "x" .*${problem}`),
    );
  });

  it('reaches nested fields of JSON, and reports lost zeros', async () => {
    expect(await readFile('{"id":1,"a":[{"b":"07"}]}', '--types id:bigint,a.b:number')).toMatchObject({
      records: [{ id: 1n, a: [{ b: 7 }] }],
      notes: ['"id": number to bigint (1 value)', '"a.b": string to number, without its leading zeros (1 value)'],
    });
  });

  it('refuses a field that no record has', async () => {
    await expect(readFile(row('1'), '--types y:number')).rejects.toThrow('"y" is in --types, but in no record');
  });
});
