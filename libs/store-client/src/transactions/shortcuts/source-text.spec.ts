import { allowedBy } from './source-text';

it.each([
  '(tx) => a.in(tx).insert(f(x))',
  'async t=>{await t.get(k);await this.#a.in(t).insertMany([x])}',
  'async function order(tx) {\n  tx.put(k, v);\n  // Ends tx.\n  return await a\n    .in(tx)\n    .insert(x);\n}',
  'async (tx) => { await Promise.all(c.map((id) => s.in(tx).update({ id }, f))); await a.in(tx).insert(g(n++)); }',
])('a function that ends with its only insert may take both shortcuts: %j', (source) => {
  expect(allowedBy(source)).toEqual({ earlyReads: true, guesses: true });
});

it.each([
  'async (tx) => { await a.in(tx).insert(x); charge(); }',
  'async (tx) => { await a.in(tx).insert("("); charge(); }',
  'async (tx) => { await a.in(tx).insert(x); await b.in(tx).insert(x); }',
  'async (tx) => { made = await a.in(tx).insert(x); }',
  'async (tx) => { for (const x of xs) await a.in(tx).insert(x); }',
  'async (tx) => { for (const x of xs) { await a.in(tx).insert(x); } }',
  'async (tx) => { await add(a.in(tx)); await b.in(tx).insert(x); }',
  '(tx) => a.in(tx).insert(x).then(charge)',
  '(tx) => attempt(() => a.in(tx).insert(x))',
  '(tx) => __awaiter(this, void 0, void 0, function* () { yield a.in(tx).insert(x); })',
])('a function that may go on after an insert does not guess: %j', (source) => {
  expect(allowedBy(source)).toEqual({ earlyReads: true, guesses: false });
});

it.each([
  'function () { [native code] }',
  '(...args) => work(...args)',
  '({ timestamp }) => timestamp',
  '(tx) => trace(() => work(tx))',
  'function (_x) { return _ref.apply(this, arguments); }',
  'async (tx) => { if (rare) await add(tx); await a.in(tx).insert(x); }',
])('a function whose text hides a use of its transaction takes no shortcut: %j', (source) => {
  expect(allowedBy(source)).toEqual({ earlyReads: false, guesses: false });
});

it('a function that names its timestamp waits for it', () => {
  expect(allowedBy('(tx) => a.in(tx).insert({ id: tx.timestamp })')).toEqual({ earlyReads: false, guesses: true });
});
