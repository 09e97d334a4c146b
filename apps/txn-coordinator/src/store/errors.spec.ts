import { ORDERED_PREFIX, type storeV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { explained } from './errors';
import { onBench, type StoreBench } from './testing/store-bench';

type Request = readonly [method: Parameters<StoreBench['call']>[0], request: object];
type Case = readonly [request: Request, text: string, details?: SynodError['details']];

const [collection, queue, key] = ['books', 'mail', '{"id":1}'];
const RECORD = '{"id":1,"isbn":"a","n":1,"tags":[{"n":1}]}';
const UINT64_MAX = '18446744073709551615';
/** Name in camel case, call of a function, object literal, or another word of JavaScript. */
const SDK_WORDS = /(?<![$\w])(?!byIsbn|byN|perMs)[a-z]+[A-Z]\w*|\w\(|\{ \w+:|\b(function|await|undefined)\b/;

const write = (fields: storeV1.RecordWrite): Request => ['WriteRecord', { write: { collection, ...fields } }];
const run = (...then: storeV1.Operation[]): Request => ['Execute', { then }];
const find = (condition: string, more = {}): Request => ['QueryRecords', { query: { collection, condition }, ...more }];
const send = (fields: storeV1.NewMessage): Request => ['Enqueue', { message: { queue, data: '1', ...fields } }];
const declare = (index: storeV1.Index): Request => [
  'DeclareCollection',
  { collection, key: ['id'], indexes: [{ name: 'byN', fields: ['n'], ...index }] },
];
const configure = (changes: string): Request => ['ConfigureQueue', { queue, changes }];
const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `f${at}`);

const CASES: readonly Case[] = [
  [write({ collection: 'none', put: key }), 'does not exist', { reason: 'collection-not-found', collection: 'none' }],
  [write({ key: '{"id":9}', update: '{"n":1}' }), 'does not exist', { reason: 'record-not-found', collection }],
  [
    run({ writeRecord: { collection, key: '{"id":9}', increment: '{"n":1}' } }),
    'does not exist',
    { reason: 'record-not-found' },
  ],
  [write({ insert: key }), 'exists', { reason: 'record-exists', index: 'key' }],
  [write({ insert: '{"id":3,"isbn":"a"}' }), 'isbn', { reason: 'unique-violation', index: 'byIsbn' }],
  [write({ put: key, ifVersion: UINT64_MAX }), UINT64_MAX, { reason: 'version-mismatch' }],
  [write({ delete: key, ifVersion: 0 }), 'if_version', { reason: 'version-mismatch' }],
  [write({ delete: key, ifMatches: '{"n":2}' }), 'if_matches', { reason: 'condition-failed' }],
  [
    run({ writeRecord: { collection, key, increment: '{"n":1}', ifMatches: '{"n":2}' } }),
    'condition',
    { reason: 'condition-failed' },
  ],
  [write({ delete: key, ifMatches: '' }), 'if_matches is not JSON', { reason: 'invalid-json', collection }],
  [write({ put: key, ttlMs: 0 }), 'ttl_ms is 0'],
  [write({ put: '{}' }), 'belongs to the key', { field: 'id' }],
  [write({ put: '{"id":{}}' }), 'keys and indexes'],
  [write({ put: '[]' }), 'put is'],
  [write({ put: '{"id":1,"n":1e999}' }), 'range', { reason: 'inexact-value', field: 'n' }],
  [write({ collection: '', put: key }), 'name'],
  [write({ key, update: '{"id":5}' }), 'cannot change the key'],
  [write({ key: '{"id":9}', upsert: '{"id":5}' }), 'cannot store'],
  [run({ writeRecord: { collection, key, increment: '{"isbn":1}' } }), 'is a string', { reason: 'increment-failed' }],
  [run({ writeRecord: { collection, key, increment: '{"tags.n":1}' } }), 'array', { reason: 'increment-failed' }],
  [write({ key, increment: '{"n":{"$inc":1}}' }), 'amount'],
  [write({ key, increment: '{}' }), '0 fields'],
  ...['{"n":{"$inc":1}}', '{"a":{"b":{"$push":1}}}', '{"n":{"increment":1}}', '{"$inc":{"n":1}}', '{"a.b":1}']
    .flatMap((fields) => [write({ key, update: fields }), write({ key, upsert: fields })])
    .map((request): Case => [request, 'use increment', { reason: 'update-operator', collection }]),
  [write({ key: '{"id":9}', upsert: '{"n":{"$inc":1}}' }), 'use increment', { field: 'n' }],

  [
    run({ get: 'k' }, { writeRecord: { collection, insert: '{"id":3,"isbn":"a"}' } }),
    'then[1]: ',
    { reason: 'unique-violation', operation: 'then[1]', collection, index: 'byIsbn' },
  ],
  [run({ writeRecord: { collection, key, update: '{"n":{"$inc":1}}' } }), 'then[0]: ', { reason: 'update-operator' }],
  [run({ cancel: { queue, id: '' } }), 'id has 0 bytes', { queue, operation: 'then[0]' }],
  [run({ put: { key: 'k', text: '', ttlMs: UINT64_MAX } }), `ttl_ms is ${UINT64_MAX}`],
  [run({ put: { key: '', text: '' } }), 'key is empty'],
  [run({ put: { key: 'k', text: 'x'.repeat(2 << 20) } }), 'bytes', { reason: 'value-too-large' }],
  [write({ put: `{"id":3,"a":"${'x'.repeat(2 << 20)}"}` }), 'bytes', { reason: 'value-too-large' }],
  [write({ put: `{"id":3,"isbn":"${'x'.repeat(2_000)}"}` }), 'bytes', { reason: 'value-too-large', index: 'byIsbn' }],
  [
    run({ put: { key: `${ORDERED_PREFIX.toString()}books/x`, text: '' } }),
    'use the calls on records',
    { reason: 'reserved-key' },
  ],
  [run({ increment: { key: 'k', by: '9007199254740993' } }), 'by is 9007199254740993'],
  [run({ put: { key: 'k', text: 'a' } }, { increment: { key: 'k' } }), 'integer', { reason: 'increment-failed' }],
  [run(...names(1_001).map((get) => ({ get }))), 'then has', { reason: 'too-large' }],
  [
    ['Execute', { conditions: [{ record: { collection, key }, matches: '{' }] }],
    'matches is not JSON',
    { operation: 'conditions[0]', collection },
  ],
  [['Execute', { requestId: 'used', then: [{ delete: 'k' }] }], 'request_id', { reason: 'request-id-reused' }],
  [['ListKeys', { after: 'x' }], 'after is not', { reason: 'invalid-cursor' }],
  [['ListKeys', { prefix: 'x'.repeat(20_000) }], 'prefix'],

  [find('{"n":[1]}'), '{"$oneOf"', { collection, field: 'n' }],
  [find('{"n":{"$oneOf":1}}'), 'in $oneOf'],
  [find('{"n":{"$oneOf":[[1]]}}'), 'is an array'],
  [find('{"n":{"$gt":{"a":1}}}'), 'plain object'],
  [find('{"n":{"$gt":null}}'), 'bounds'],
  [find('{"n":{"$startsWith":1}}'), 'in $startsWith'],
  [find('{"n":{"$equals":"a","$ignoreCase":1}}'), 'in $ignoreCase'],
  [find('{"n":{"$in":[1]}}'), 'no operator'],
  [find('{"$gt":1}'), '$gt needs a field'],
  [find('{"$anyOf":[1]}'), 'JSON object'],
  [find(JSON.stringify(Object.fromEntries(names(300).map((name) => [name, 1])))), 'comparisons'],
  [find('', { after: 'x' }), 'after is not', { reason: 'invalid-cursor' }],
  [find('', { after: 'x', before: 'x' }), 'not both'],
  [find('', { skip: 10_001 }), 'skip is 10001'],
  [find('', { include: '[' }), 'include is not JSON', { reason: 'invalid-json' }],
  [find('', { include: '{"x":{"$one":"books"}}' }), 'include.x needs "on"'],
  [find('{"$has":{"$countOf":"books","on":{"id":"id"}}}'), '$has needs'],
  [find('', { sort: [{ relevance: {}, descending: true }] }), 'sort[0] has relevance'],
  [find('', { sort: [{ relevance: { weights: { isbn: -1 } } }] }), 'the weight of "isbn"'],
  [['ReportRecords', { query: { collection }, sort: [{ relevance: {} }] }], 'no relevance'],
  [find('', { select: ['a.b'] }), 'select names'],
  [find('', { sort: names(100).map((field) => ({ field })) }), 'sort has 100'],
  [
    ['CountRecords', { query: { collection, index: 'none' } }],
    'no index',
    { reason: 'index-not-found', index: 'none' },
  ],
  [['AggregateRecords', { query: { collection }, sum: ['isbn'] }], 'sum takes'],
  [['AggregateRecords', { query: { collection }, by: ['tags'] }], 'cannot compare'],

  [['DeclareCollection', { collection }], 'key must be'],
  [['DeclareCollection', { collection, key: ['isbn'] }], 'its key is', { reason: 'declaration-differs' }],
  [declare({ name: 'byIsbn' }), 'another name', { reason: 'declaration-differs', index: 'byIsbn' }],
  [declare({ unique: true }), 'not created', { reason: 'unique-violation', index: 'byN' }],
  [declare({ ignoreCase: ['x'] }), 'indexes[0].ignore_case'],
  [declare({ fields: [] }), 'fields must be'],
  [declare({ where: '{"n":[1]}' }), 'where'],

  [send({ data: 'NaN' }), 'JSON has no NaN', { reason: 'invalid-json', queue }],
  [send({ data: '0.1234567890123456789' }), 'more digits', { reason: 'inexact-value' }],
  [send({ id: 'a', idTtlMs: 0 }), 'id_ttl_ms is 0'],
  [send({ delayMs: UINT64_MAX }), `delay_ms is ${UINT64_MAX}`],
  [send({ runAtMs: '1893456000000000001' }), 'run_at_ms is 1893456000000000001'],
  [send({ delayMs: 1, runAtMs: 1 }), 'delay_ms or run_at_ms'],
  [send({ resultTtlMs: 1 }), 'result_ttl_ms is 1'],
  [send({ attemptsMax: 0 }), 'attempts_max is 0'],
  [send({ backoffMs: 2 ** 31 }), 'backoff_ms is'],
  [send({ limitKey: '' }), 'limit_key has'],
  [send({ priority: -(2 ** 31) }), 'priority is'],
  [send({ replace: true }), 'replace needs'],
  [['Take', { queue, leaseMs: 1 }], 'lease_ms is 1', { queue }],
  [['Take', { queue, attemptsMax: 0 }], 'attempts_max is 0'],
  [['Take', { queue, backoffMs: 2 ** 31 }], 'backoff_ms is'],
  [['Fail', { queue, delayMs: UINT64_MAX }], 'delay_ms is'],
  [['Extend', { queue }], 'receipt is not'],
  [['GetResult', { queue, id: 'none' }], 'result_ttl_ms', { reason: 'result-not-found', queue }],
  [configure('{"rate":{"max":1,"per_ms":1}}'), 'its fields are'],
  [configure('{"concurrency":0}'), 'concurrency is 0'],
  [['Locate', { record: { collection: 'none', key } }], 'does not exist', { reason: 'collection-not-found' }],
];

it(
  'a refusal has its reason and subject, speaks of the fields of the request, and changes no record',
  onBench(async ({ call }) => {
    const ask = ([method, request]: Request): Promise<unknown> => call(method, request);
    await ask(declare({ name: 'byIsbn', fields: ['isbn'], unique: true }));
    await ask(write({ insert: RECORD }));
    await call('WriteRecord', { requestId: 'used', write: { collection, insert: '{"id":2,"n":1}' } });
    const refusals: Pick<SynodError, 'message' | 'details'>[] = [];
    for (const [request] of CASES) {
      const { message, details } = (await ask(request).catch((error: unknown) => error)) as SynodError;
      refusals.push({ message, details });
    }
    expect(refusals).toMatchObject(
      CASES.map(([, text, details = {}]) => ({ message: expect.stringContaining(text) as unknown, details })),
    );
    expect(refusals.filter(({ message }) => SDK_WORDS.test(message))).toEqual([]);
    expect(await call('GetRecord', { collection, key })).toMatchObject({ record: { json: RECORD } });
  }),
);

it(
  'a lost lease and a dead letter differ in their reason',
  onBench(async ({ call }) => {
    await call('Enqueue', { message: { queue, data: '1', id: 'm', resultTtlMs: 60_000 } });
    const receipt = (await call('Take', { queue, waitMs: 10_000 })).messages[0]?.receipt ?? '';
    await call('Fail', { queue, receipt, permanent: true });
    await expect(call('Extend', { queue, receipt })).rejects.toMatchObject({
      details: { reason: 'lease-lost', queue },
    });
    await expect(call('GetResult', { queue, id: 'm' })).rejects.toMatchObject({
      details: { reason: 'dead-letter', queue },
    });
  }),
);

it(
  'a costly query is advised in the fields of the requests',
  onBench(async ({ call, synod }) => {
    const books = await synod.collection(collection, { key: ['id'] });
    for (const part of 'abc') await books.insertMany(names(3_400).map((name) => ({ id: part + name, name })));
    const query = { collection, condition: '{"name":{"$equals":"x","$ignoreCase":true}}' };
    await expect(call('CountRecords', { query })).rejects.toMatchObject({
      message: expect.stringMatching(/ignore_case.*set scan$/) as unknown,
      details: { reason: 'scan-needed', collection },
    });
  }),
);

it.each(['collection-dropping', 'time-limit'] as const)('the reason %s replaces the advice of the SDK', (reason) => {
  const error = explained(new SynodError('unavailable', 'call drop(), or raise timeoutMs', { reason }), { collection });
  expect((error as Error).message).not.toMatch(SDK_WORDS);
});

it('a refusal for overload is not copied', () => {
  const error = new SynodError('overloaded', 'back off');
  expect(explained(error, { collection })).toBe(error);
});
