import { findNamespaces, Namespace } from './namespace';
import { collectionPrefix } from '../rows/ordered-keys';

const bytes = (text: string) => Buffer.from(text);

it('the keys of a namespace keep their frozen form', () => {
  const staging = Namespace.of('staging');
  expect(staging.keys.add(bytes('a')).toString()).toBe('\0synod/n/staging/a');
  expect(staging.coordination.add(bytes('a')).toString()).toBe('\0synod-n/staging/a');
  expect(collectionPrefix(staging.qualify('orders')).toString()).toBe('\0synod/c/@staging:orders/');
});

it.each(['', 'a/b', 'a:b', '{a}', '-a', '.a', 'ä', 'a\n', 'a'.repeat(33), 7, null])('%j is no namespace', (name) => {
  expect(() => Namespace.of(name, 'it')).toThrow(/^it is no valid name: a namespace has 1 to 32/);
});

it('a qualified name splits into its parts, and any other name stays whole', () => {
  expect(Namespace.split('@a:b')).toEqual({ namespace: Namespace.of('a'), name: 'b' });
  for (const name of ['b', '@:b', '@a/x:b', 'a:b'])
    expect(Namespace.split(name)).toEqual({ namespace: Namespace.DEFAULT, name });
});

it('the search for namespaces reads one key of each, and passes keys that belong to none', async () => {
  const keys = ['.own/1', '.own/2', 'a-b/1', 'a/1', 'a/2', 'a0/1', 'no name', 'z/'].map((key) =>
    bytes(`\0synod/n/${key}`),
  );
  let reads = 0;
  const found = await findNamespaces('keys', async ({ start }) => {
    reads++;
    return keys.find((key) => key.compare(start) >= 0);
  });
  expect(found.map(({ name }) => name)).toEqual(['a-b', 'a', 'a0', 'z']);
  expect(reads).toBe(7);
});
