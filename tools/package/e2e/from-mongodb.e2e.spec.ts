// Runs "Coming from MongoDB or Prisma" in the installed package: its examples, the calls in its tables, and its imports.
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';
import { codeIn, InstalledPackage } from './installed-package';

const installed = new InstalledPackage();
const { folder, run, read, program, typeCheck, compiled } = installed;

/** Output of the page's command with mongoexport 100.13. */
const CUSTOMERS = `{"_id":{"$oid":"65a1f0c2e4b0a1b2c3d4e5f6"},"email":"ada@example.com","createdAt":{"$date":{"$numberLong":"1705051800123"}},"visits":{"$numberLong":"9007199254740993"},"balance":{"$numberDecimal":"12345678901234567.89"},"photo":{"$binary":{"base64":"AQL/","subType":"00"}}}
{"_id":{"$oid":"65a1f0c2e4b0a1b2c3d4e5f7"},"email":"bob@example.com","createdAt":{"$date":{"$numberLong":"-14182980000"}},"visits":{"$numberLong":"7"},"balance":{"$numberDecimal":"0.10"},"invitedBy":{"$oid":"65a1f0c2e4b0a1b2c3d4e5f6"}}
`;

/** Output of the page's command with psql 15, for rows that Prisma 6 has written. */
const INVOICES = String.raw`{"id": 1, "pdf": "////////////////////////////////////////////////////////////////////////////////", "meta": {"paid": true}, "note": "say \"hi\"\nC:\\é", "tags": ["a", "b"], "email": "ada@example.com", "total": "12345678901234567.89", "views": 9007199254740993, "createdAt": "2024-01-12T09:30:00.123"}
{"id": 2, "pdf": null, "meta": null, "note": null, "tags": [], "email": "bob@example.com", "total": "0.1", "views": 7, "createdAt": "1969-07-20T20:17:00"}
`;

/** Records that exist before each call. */
const ADA = { id: 'a', email: 'ada@example.com', age: 36, city: 'Oslo', tags: ['admin', 'beta'], visits: 2 };
const BOB = {
  id: 'b',
  email: 'bob@example.com',
  age: 17,
  city: 'Oslo',
  tags: ['admin'],
  visits: 3,
  teams: [
    { name: 'ops', role: 'guest' },
    { name: 'web', role: 'admin' },
  ],
};
const CY = {
  id: 'c',
  email: 'cy@example.com',
  age: 70,
  city: 'Rome',
  tags: [],
  visits: 4,
  teams: [{ name: 'ops', role: 'admin' }],
};
const DAN = { id: 'd', email: 'dan@example.com', tags: [], visits: 0 };
const TEA = { authorId: 'a', id: '1', title: 'Green tea' };

const EVE = { id: expect.any(String) as unknown, email: 'eve@example.com', tags: [], visits: 0 };
const BLANK_ADA = { id: 'a', email: ADA.email, tags: [], visits: 0 };

/** Result of each call in the tables, in the page's order. A condition or a query stands for its records. */
const TABLES = {
  Read: [
    ADA,
    ADA,
    BOB,
    [BOB, ADA],
    [ADA, BOB],
    [{ email: BOB.email }, { email: ADA.email }],
    { records: [BOB, ADA] },
    { records: [], previous: expect.any(String) as unknown },
    [ADA, BOB, CY, DAN],
    2,
    [{ group: {}, count: 4, sum: { visits: 9 } }],
    [
      { group: { city: null }, count: 1 },
      { group: { city: 'Oslo' }, count: 2 },
      { group: { city: 'Rome' }, count: 1 },
    ],
    [TEA],
  ],
  Conditions: [
    [CY, DAN],
    [ADA, BOB, CY],
    [DAN],
    [ADA],
    [BOB, CY],
    [DAN],
    [ADA],
    [BOB],
    [ADA, BOB],
    [ADA, BOB],
    [ADA],
    [CY],
  ],
  Write: [
    EVE,
    [EVE],
    BLANK_ADA,
    { ...ADA, city: 'Rome' },
    { ...ADA, city: undefined },
    { ...ADA, tags: ['admin', 'beta', 'new'] },
    { ...ADA, visits: 3 },
    { ...ADA, age: 37 },
    { ...ADA, city: 'Rome' },
    true,
    { visited: 2, changed: 2 },
    { visited: 2, changed: 2 },
    { visited: 4, changed: 4 },
  ],
  'Expiry and migrations': [
    { authorId: 'a', id: '2', title: 'Story' },
    { visited: 4, changed: expect.any(Number) as unknown },
    true,
  ],
};

/** Code for each warning in the page's prose, with its result or the kind of its error. */
const TRAPS: Record<string, unknown> = {
  "(await users.get({ id: 'z' })) === undefined": true,
  'users.findOne({ city } as never)': 'failed-precondition',
  'users.find({ city: undefined }).deleteMany()': 'invalid-argument',
  'users.findOne({ email: { $ne: null } as never })': 'invalid-argument',
  'users.find({ ...(city !== undefined && { city }) }).count()': 2,
  'users.find({ tags: null }).count()': 2,
  "users.find({ city: not(oneOf(['Oslo', null])) })": [CY],
  "users.find({ tags: ['admin'] as never })": 'invalid-argument',
  "users.find({ tags: allOf(gte('az'), lt('b')) })": [],
  "users.find({ age: oneOf([36n, '36']) as never })": 'invalid-argument',
  "users.insert({ email: 'EVE@example.com' }).then(() => users.insert({ email: 'eve@example.com' }))": EVE,
  "users.find({}, { sort: { city: 'asc' } }).first()": DAN,
  "(await users.get({ id, city: 'Rome' })) === undefined": true,
  "users.delete({ id, city: 'Rome' })": 'failed-precondition',
  "users.update({ id }, { 'address.zip': 1 } as never)": 'invalid-argument',
  'users.update({ id }, { city: undefined })': ADA,
  "users.insertMany([{ email: 'new' }, { email }]).catch(() => users.find({}).count())": 4,
  'posts.find({ authorId: id }).explain().then(({ reads }) => reads[0]?.ranges.length)': 1,
  'users.insert({ email }).catch((error) => error.details.index)': 'byEmail',
  'users.delete({ id }).then(() => posts.find({}).count())': 0,
  "sortableId() < '65a1f0c2e4b0a1b2c3d4e5f6'": true,
};

/** Code for each error in the page's table, in its order. */
const FAILURES = [
  'users.insert({ email })',
  "users.update({ id: 'z' }, { age: 1 })",
  'users.update({ id }, { age: 1 }, { if: { age: 2 } })',
  'users.insert({ email: 7 as never })',
  `synod.transaction(async (tx) => {
    await users.in(tx).get({ id });
    await using other = await connect();
    await (await other.collection('users')).increment({ id }, { visits: 1 });
    await users.in(tx).update({ id }, { age: 1 });
  }, { attemptsMax: 1 })`,
];

let page: string;

/** Returns the code in the last column of a section's table. */
function lastColumn(heading: string): string[] {
  const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const [, , ...rows] = section.match(/^\|.*/gm) ?? [];
  return rows.map((row) => /`([^`]+)` +\|$/.exec(row)?.[1] ?? '');
}

/** Compiles a program strictly, and returns its standard output. Each name has a namespace of its own. */
async function runStrictly(name: string, source: string): Promise<string> {
  const file = program(`${name}.ts`, `${source}\nawait synod.close();\n`);
  await typeCheck(file);
  return run(process.execPath, ['--no-warnings', await compiled(file)], { env: environment(name) });
}

const environment = (namespace: string) => ({ SYNOD_ENDPOINTS: installed.endpoints, SYNOD_NAMESPACE: namespace });

/** Runs the page's import commands. */
async function runImports(namespace: string): Promise<void> {
  const commands = codeIn(page, 'sh').flatMap((block) => block.match(/^npx synod .*/gm) ?? []);
  expect(commands).toHaveLength(2);
  for (const command of commands) await run('sh', ['-c', command], { env: environment(namespace) });
}

/** Evaluates each expression after the page's declarations, on fresh records. Returns the results without `createdAt`. */
async function evaluate(name: string, expressions: readonly string[]): Promise<unknown[]> {
  const source = `${codeIn(page)[0]}
    const [id, email, city] = ${JSON.stringify([ADA.id, ADA.email, ADA.city])};
    async function print(call: () => unknown) {
      await users.find({}).deleteMany({ all: true });
      await users.insertMany(${JSON.stringify([ADA, BOB, CY, DAN])});
      await posts.put(${JSON.stringify(TEA)});
      const result = await Promise.resolve()
        .then(call)
        .then((value) => (value as { toArray?(): unknown } | undefined)?.toArray?.() ?? value)
        .catch((error: import('synod').SynodError) => error.kind ?? error.message);
      console.log(JSON.stringify(result, (field, value) => (field === 'createdAt' ? undefined : value)));
    }
    ${expressions.map((expression) => `await print(async () => ${expression});`).join('\n')}`;
  const lines = (await runStrictly(name, source)).trim().split('\n');
  return lines.map((line) => JSON.parse(line) as unknown);
}

beforeAll(async () => {
  await installed.start();
  symlinkSync(path.join(WORKSPACE, 'node_modules/zod'), path.join(folder, 'node_modules/zod'));
  page = read('node_modules/synod/docs/start/mongodb-and-prisma.md');
  program('customers.jsonl', CUSTOMERS);
  program('invoices.jsonl', INVOICES);
});
afterAll(() => installed.remove());

it('the examples compile strictly, and print what their comments say', async () => {
  await runImports('examples');
  const source = codeIn(page).join('');
  const lines = (await runStrictly('examples', source)).trim().split('\n');
  expect(lines).toEqual(source.match(/(?<=^ *console\.log.*; \/\/ ).*/gm));
});

it('the calls in the tables compile strictly, and return the expected results', async () => {
  expect(page.match(/\| Synod +\|$/gm)).toHaveLength(Object.keys(TABLES).length);
  const calls = Object.keys(TABLES)
    .flatMap(lastColumn)
    .map((code) => (/^(users|posts)\./.test(code) ? code : `users.find(${code}, { sort: { id: 'asc' } })`));
  // One connection would take the first `put` for the copy of an earlier result with `select`.
  const firstPut = calls.findIndex((call) => call.startsWith('users.put('));
  const results = [
    ...(await evaluate('reads', calls.slice(0, firstPut))),
    ...(await evaluate('writes', calls.slice(firstPut))),
  ];
  const named = (values: readonly unknown[]) => values.map((value, at) => [calls[at], value]);
  expect(named(results)).toEqual(named(Object.values(TABLES).flat()));
});

it('the traps and the errors are as the page describes them', async () => {
  const results = await evaluate('traps', [...Object.keys(TRAPS), ...FAILURES]);
  expect(results).toEqual([...Object.values(TRAPS), ...lastColumn('Errors')]);
});

it('the imports keep ids, dates, long integers, decimals and bytes, and the loop over Prisma copies them', async () => {
  await runImports('imports');
  const source = `import assert from 'node:assert/strict';
    import { connect } from 'synod';
    const synod = await connect();
    const all = async (name) => (await synod.collection(name)).find({}).toArray();
    const ada = { email: 'ada@example.com', createdAt: new Date('2024-01-12T09:30:00.123Z') };
    const bob = { email: 'bob@example.com', createdAt: new Date('1969-07-20T20:17:00Z') };
    const [long, decimal, _id] = [9007199254740993n, '12345678901234567.89', '65a1f0c2e4b0a1b2c3d4e5f6'];
    assert.deepEqual(await all('customers'), [
      { _id, ...ada, visits: long, balance: decimal, photo: Uint8Array.of(1, 2, 255) },
      { _id: '65a1f0c2e4b0a1b2c3d4e5f7', ...bob, visits: 7n, balance: '0.10', invitedBy: _id },
    ]);
    const [pdf, note] = [new Uint8Array(60).fill(255), ${JSON.stringify('say "hi"\nC:\\é')}];
    const invoices = [
      { id: 1, ...ada, views: long, total: decimal, pdf, meta: { paid: true }, tags: ['a', 'b'], note },
      { id: 2, ...bob, views: 7n, total: '0.1', pdf: null, meta: null, tags: [], note: null },
    ];
    assert.deepEqual(await all('invoices'), invoices);

    await (await synod.collection('invoices')).drop();
    const table = invoices.map((row) => ({ ...row, total: { toFixed: () => row.total } }));
    const findMany = async ({ where }) => table.filter((row) => row.id > (where.id?.gt ?? 0)).slice(0, 1);
    const prisma = { invoice: { findMany } };
    ${/^```js\n(.*?)^```$/ms.exec(page)?.[1]}
    assert.deepEqual(await all('invoices'), invoices);
    await synod.close();`;
  expect(await run(process.execPath, [program('imports.mjs', source)], { env: environment('imports') })).toBe('');
});
