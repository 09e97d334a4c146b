import { type KeyReader, listPrefixes } from './prefixes';

function storeOf(texts: readonly string[]): KeyReader & { scans: number } {
  const keys = texts.map((text) => Buffer.from(text, 'latin1')).sort((a, b) => a.compare(b));
  return {
    scans: 0,
    firstPage({ start, end }, { limit }) {
      this.scans++;
      const inRange = keys.filter((key) => key.compare(start) >= 0 && (end.length === 0 || key.compare(end) < 0));
      return Promise.resolve({ rows: inRange.slice(0, limit).map((key) => ({ key })), more: inRange.length > limit });
    },
  };
}

const many = (count: number, key: (n: string) => string): string[] =>
  Array.from({ length: count }, (_, n) => key(String(n).padStart(5, '0')));

it('a prefix with many keys costs one scan', async () => {
  const store = storeOf([...many(5_000, (n) => `shop/orders/${n}`), 'shop/open', 'shop/user:7', 'shop/\xff/x', 'z/1']);
  const { above, rows, next } = await listPrefixes(store, { prefix: 'shop/', from: '' });
  expect(rows.map(({ name }) => name)).toEqual(['orders/', 'user:', '\\xff/']);
  expect([above, rows[0]?.prefix, next, store.scans]).toEqual([
    [{ prefix: 'shop/', name: 'shop/' }],
    'shop/orders/',
    undefined,
    2,
  ]);
});

it('the pages show each prefix once, also after thousands of keys without a level', async () => {
  const wanted = many(30, (n) => `b${n}/`);
  const store = storeOf([...many(4_000, (n) => `a${n}`), ...wanted.flatMap((prefix) => [prefix, `${prefix}x/y`])]);
  const found: string[] = [];
  for (let from: string | undefined = ''; from !== undefined;) {
    store.scans = 0;
    const page = await listPrefixes(store, { prefix: '', from });
    expect(store.scans).toBeLessThanOrEqual(16);
    found.push(...page.rows.map(({ prefix }) => prefix));
    from = page.next;
  }
  expect(found).toEqual(wanted);
});
