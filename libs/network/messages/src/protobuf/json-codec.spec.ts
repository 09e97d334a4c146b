import { jsonCodecs, JsonError } from './json-codec';
import { serviceDefinition } from './service-definition';

const KV = serviceDefinition('etcdserverpb.KV');
const { request: range, response: ranged } = jsonCodecs('etcdserverpb.KV', 'Range');
const { request: txn } = jsonCodecs('etcdserverpb.KV', 'Txn');

const requested = (json: string) => KV.Range.requestDeserialize(range.encode(json));

it('a request may name its fields as in the .proto file or in camel case', () => {
  for (const json of ['{"range_end": "YQ==", "keys_only": true}', '{"rangeEnd": "YQ==", "keysOnly": true}']) {
    expect(requested(json)).toMatchObject({ rangeEnd: Buffer.from('a'), keysOnly: true });
  }
});

it('a request may have integers and enums as numbers or as texts, and unknown fields', () => {
  for (const json of ['{"limit": 5, "sort_order": 2, "no": {}}', '{"limit": "5", "sort_order": "DESCEND"}']) {
    expect(requested(json)).toMatchObject({ limit: '5', sortOrder: 'DESCEND' });
  }
  expect(requested('null')).toEqual(requested('{"key": null}'));
});

it('integers above 2^53 keep all digits, and texts with many digits stay the same', () => {
  const grant = jsonCodecs('etcdserverpb.Lease', 'LeaseGrant').request;
  const { LeaseGrant } = serviceDefinition('etcdserverpb.Lease');
  const requestOf = (id: string) => LeaseGrant.requestDeserialize(grant.encode(`{"ID": ${id}}`)).ID;
  expect(['7587862094657217285', '"7587862094657217285"', '-9223372036854775808'].map(requestOf)).toEqual([
    '7587862094657217285',
    '7587862094657217285',
    '-9223372036854775808',
  ]);
  expect(requested('{"key": "1234567812345678", "limit": 1234567812345678}')).toMatchObject({
    key: Buffer.from('1234567812345678', 'base64'),
    limit: '1234567812345678',
  });
});

it('a value that does not fit its field is an error', () => {
  for (const [json, message] of [
    ['{"key": "!"}', 'illegal base64 data at input byte 0'],
    ['{"key": "QUJDZ"}', 'illegal base64 data at input byte 4'],
    ['{"key": "_-8="}', 'illegal base64 data at input byte 0'],
    ['{"key": 5}', '5 is no value of type bytes'],
    ['{"limit": 1.5}', '1.5 is no value of type int64'],
    ['{"limit": "9223372036854775808"}', '"9223372036854775808" is no value of type int64'],
    ['{"serializable": "true"}', '"true" is no value of type bool'],
    ['{"sort_order": "NOPE"}', '"NOPE" is no value of type SortOrder'],
    ['[]', 'RangeRequest must be an object'],
    ['{', /JSON/],
  ] as const) {
    expect(() => range.encode(json)).toThrow(JsonError);
    expect(() => range.encode(json)).toThrow(message);
  }
  expect(() => txn.encode('{"success": {}}')).toThrow('an object is no value of type list of RequestOp');
});

it('a response has the names of the .proto file, and no fields with default values', () => {
  const kv = { key: Buffer.from('a'), value: Buffer.from('b'), createRevision: '2', modRevision: '9007199254740993' };
  const bytes = KV.Range.responseSerialize({ header: {}, kvs: [kv, {}], count: '2', more: false });
  expect(JSON.parse(ranged.decode(bytes))).toEqual({
    header: {},
    kvs: [{ key: 'YQ==', create_revision: '2', mod_revision: '9007199254740993', value: 'Yg==' }, {}],
    count: '2',
  });
});

it.each([
  ['{"password": hunter2}', 'invalid JSON'],
  ['{"password": 123456}', 'password must be a string'],
  [JSON.stringify('{"password": "hunter2"}'), 'AuthenticateRequest must be an object'],
])('the error for %s does not repeat the password', (json, message) => {
  expect(() => jsonCodecs('etcdserverpb.Auth', 'Authenticate').request.encode(json)).toThrow(new JsonError(message));
});

it('an integer of a million digits is refused by its length, whatever its value', () => {
  expect(() => range.encode(`{"limit": "${'0'.repeat(1e6)}"}`)).toThrow(JsonError);
});
