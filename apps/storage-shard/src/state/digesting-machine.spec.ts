import type { PointTransaction } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import { digestCommand, DigestingMachine } from './digesting-machine';
import type { RowsDigest } from './row-digest';

const DIGEST = digestCommand(Buffer.alloc(0));
const LARGE = 'x'.repeat(1 << 20);

/**
 * Applies each list of commands in one store transaction, and returns the digest. The command `a=1` writes row `a`, and the command `a`
 * removes it. The state machine's `finish` hook stores the number of applied commands.
 */
async function digestAfter(prefix: string, ...transactions: (string | Buffer)[][]): Promise<RowsDigest> {
  const store = new MemoryStore();
  const write = (transaction: PointTransaction, key = '', value?: string): void =>
    value === undefined
      ? transaction.remove(Buffer.from(prefix + key))
      : transaction.put(Buffer.from(prefix + key), Buffer.from(value));
  let count = 0;
  const machine = new DigestingMachine({
    load: () => undefined,
    apply: (transaction, command) => {
      count++;
      write(transaction, ...command.toString().split('='));
      return { kind: 'resolved' };
    },
    finish: (transaction) => write(transaction, '#', String(count)),
  });
  machine.load(Buffer.from(prefix), store);
  for (const commands of transactions) {
    store.transaction((transaction) => {
      for (const command of commands) machine.apply(transaction, Buffer.from(command), { instance: 7, index: 0 });
      machine.finish(transaction);
    });
    machine.committed(store);
  }
  return machine.digestAt(7) ?? Promise.reject(new Error('no digest'));
}

it('a digest ignores the slot, and later commands in the same store transaction', async () => {
  const before = ['a=1', 'c=1', 'e=1', 'g=1'];
  const together = await digestAfter('2p', [...before, DIGEST, 'a=2', 'a=3', 'b=2', 'c', 'g']);
  expect(together).toEqual(await digestAfter('p', before, [DIGEST]));
});

it.each(['a=2', 'b=1', 'a'])('a digest tells %s from a=1', async (odd) => {
  expect(await digestAfter('p', [odd, DIGEST])).not.toEqual(await digestAfter('p', ['a=1', DIGEST]));
});

it('a large shard is hashed in parts that end at the same row on every replica', async () => {
  const before = [`a=${LARGE}`, `b=${LARGE}`, 'c=1', 'd=1'];
  const first = await digestAfter('p', [...before, DIGEST, 'b', 'c']);
  expect(first.next?.toString()).toBe('b\0');
  expect(first).toEqual(await digestAfter('p', before, [DIGEST]));
  const rest = await digestAfter('p', [...before, digestCommand(Buffer.from('c')), 'a']);
  expect(rest).toEqual(await digestAfter('p', ['c=1', 'd=1', digestCommand(Buffer.from('c'))]));
});

it('a repeated command hashes several parts, and never agrees with a replica that hashes one', async () => {
  const rows = [...'abcdef'].map((key) => `${key}=${LARGE}`);
  const two = await digestAfter('p', rows, [DIGEST, DIGEST]);
  expect(two.next?.toString()).toBe('d\0');
  expect(await digestAfter('p', [...rows, 'cc=1', DIGEST, DIGEST])).not.toEqual(two);
  const { hash } = await digestAfter('p', rows.slice(0, 2), [DIGEST]);
  expect((await digestAfter('p', rows.slice(0, 2), [DIGEST, DIGEST])).hash).not.toBe(hash);
});
