import { type Expiry, TIMESTAMP_MAX } from '@synod/messages';
import type { OpenCollection } from '@synod/records';
import { ArrayCollection } from '@synod/records/testing';
import type { VersionedValue } from '@synod/routing';
import { Chain, type Link } from './chain';

const { layout, definition } = new ArrayCollection({ byName: { fields: ['name'], unique: true } });
const COLLECTION = { layout, reader: { known: { definition, version: 3n } } } as OpenCollection;
const PLACE = layout.recordPlace(['id'], { id: 1 });
const KEY = layout.keyAt(PLACE);

function aChain(read?: Partial<VersionedValue>, takesSuccessor = () => true): Chain {
  return new Chain({ takesSuccessor }, KEY, {
    value: layout.recordValue('{"id":1,"name":"a"}', []),
    version: 7n,
    ...read,
  });
}

function add(chain: Chain, fields: object = {}, expiry: Expiry = {}): Link | undefined {
  const record = { id: 1, name: 'a', ...fields };
  return chain.add(COLLECTION, PLACE, { draft: { place: PLACE, record, json: JSON.stringify(record) }, expiry });
}

it('only the first write checks the record, and all check the definition and their unique entries', () => {
  const chain = aChain();
  const writes = ['b', 'c'].map((name) => add(chain, { name })!.write);
  expect(writes.map(({ checks }) => checks.map(({ version }) => version))).toEqual([
    [3n, 7n, 0n],
    [3n, 0n],
  ]);
  expect(writes.map(({ follows }) => follows)).toEqual([undefined, true]);
  expect(chain.row?.version).toBeGreaterThan(TIMESTAMP_MAX);
});

it('a deletion removes the index entry that its predecessor has planned', () => {
  const chain = aChain();
  const [, entry] = add(chain, { name: 'b' })!.write.writes;
  expect(chain.add(COLLECTION, PLACE, { draft: undefined })?.write.writes).toEqual([{ key: KEY }, { key: entry?.key }]);
  expect([chain.row, chain.isOpen]).toEqual([undefined, true]);
});

it('a chain that has left takes a first write, but no successor', async () => {
  const chain = aChain();
  chain.send();
  await chain.started;
  expect([chain.isOpen, add(chain), add(chain)]).toEqual([false, expect.anything(), undefined]);
});

it('a claimed record needs a transaction', () => {
  const chain = aChain({ claimed: true });
  expect([add(chain), chain.isOpen]).toEqual([undefined, false]);
});

it('a chain ends with a write that can have no successor', () => {
  const chain = aChain({}, () => false);
  expect([chain.isOpen, add(chain) && chain.isOpen]).toEqual([true, false]);
});

it('a chain is full at 256 KiB', () => {
  const chain = aChain();
  expect([1, 2, 3].map(() => add(chain, { text: 'x'.repeat(100_000) }) && chain.isOpen)).toEqual([true, true, false]);
});

it('a new deadline ends a chain, and a kept one does not', () => {
  const chain = aChain({ deadline: 50n });
  expect([50n, 60n].map((deadline) => add(chain, {}, { deadline }) && chain.isOpen)).toEqual([true, false]);
});

it('a write that keeps a planned deadline repeats the time to live', () => {
  const chain = aChain();
  add(chain, {}, { ttlMs: 500 });
  const [write] = add(chain, {}, { deadline: chain.row?.deadline })!.write.writes;
  expect([write?.ttlMs, write?.deadline, chain.isOpen]).toEqual([500, undefined, true]);
});
