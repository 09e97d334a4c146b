import { inMemory } from '@synod/sdk/testing';
import type { ExistingOptions, Imported } from '../imports/existing';
import { checkKeys, importKeys } from './import';
import type { KeyLine } from './key-line';
import type { ImportTarget } from './reserved-lines';

/** Yields the lines of a text such as `a=1 b=2`. */
async function* linesOf(text: string, expiresAt?: Date): AsyncGenerator<KeyLine> {
  for (const [key = '', value = ''] of text.split(' ').map((pair) => pair.split('=')))
    yield { key: Buffer.from(key), value: Buffer.from(value), expiresAt };
}

async function run(synod: ImportTarget, text: string, options: ExistingOptions = {}) {
  let counts: Imported | undefined;
  await checkKeys(synod, linesOf(text), options);
  await importKeys(synod, linesOf(text), { ...options, onProgress: (now) => (counts = now) });
  return counts;
}

it.each([
  ['a stored key', 'b=1 b=1 a=old', /the key "a" exists with another value.*--keep-existing.*--replace/],
  ['an earlier line', 'b=1 a=new b=2', /has the key "b" twice/],
])('a line that differs from %s is refused before the first write', (_, text, problem) =>
  inMemory(async ({ synod }) => {
    await synod.kv.put('a', 'new');
    await expect(run(synod, text)).rejects.toThrow(problem);
    expect([await synod.kv.get('a'), await synod.kv.get('b')]).toEqual(['new', undefined]);
  })(),
);

it(
  'another expiry is a difference',
  inMemory(async ({ synod }) => {
    await synod.kv.put('a', '1', { ttlMs: 60_000 });
    const expiresAt = (await synod.kv.getEntry('a'))?.expiresAt;
    await expect(checkKeys(synod, linesOf('a=1'), {})).rejects.toThrow('expiry');
    expect(await checkKeys(synod, linesOf('a=1', expiresAt), {})).toBe(1);
  }),
);

it.each([
  [{}, 'a=new b=1 b=1', { written: 1, equal: 2 }, ['new', '1']],
  [{ keepExisting: true }, 'a=old b=1 b=2', { written: 1, kept: 2 }, ['new', '1']],
  [{ replace: true }, 'a=old b=1 b=2', { written: 3 }, ['old', '2']],
])('an import with %j takes %s', (options, text, counts, values) =>
  inMemory(async ({ synod }) => {
    await synod.kv.put('a', 'new');
    expect(await run(synod, text, options)).toMatchObject(counts);
    expect([await synod.kv.get('a'), await synod.kv.get('b')]).toEqual(values);
  })(),
);

it(
  'a key that another client writes after the check stays',
  inMemory(async ({ synod }) => {
    await checkKeys(synod, linesOf('a=old'), {});
    await synod.kv.put('a', 'new');
    await expect(importKeys(synod, linesOf('a=old'), { onProgress: () => undefined })).rejects.toThrow('"a" exists');
    expect(await synod.kv.get('a')).toBe('new');
  }),
);

it(
  'new keys need no transaction',
  inMemory(async ({ synod }) => {
    const transaction = jest.fn();
    const target = { kv: synod.kv, snapshot: synod.snapshot.bind(synod), transaction };
    expect(await run(target, 'a=1 b=2')).toMatchObject({ written: 2 });
    expect(transaction).not.toHaveBeenCalled();
  }),
);
