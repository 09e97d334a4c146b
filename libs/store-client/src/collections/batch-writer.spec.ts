import type { ConditionalWrite, Mutation } from '@synod/messages';
import { Layout, type PlannedWrite } from '@synod/records';
import { UNLIMITED } from '@synod/runtime';
import { ANY_VERSION } from '@synod/two-phase-commit';
import type { Sent } from '../writes';
import { BATCH, type BatchTask, BatchWriter } from './batch-writer';

const layout = new Layout('things');
const WRITTEN: Sent = { outcome: 'written', version: 9n };
const keyOf = (id: number): Buffer => layout.keyAt(`r${id}`);
const turns = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function insertOf(id: number, bytes = 1): PlannedWrite {
  const checks = [
    { key: layout.prefix, version: 5n },
    { key: keyOf(id), version: 0n },
  ];
  return { checks, writes: [{ key: keyOf(id), value: Buffer.alloc(bytes) }] };
}

/** Returns a writer whose batches stay in flight until the test answers them. */
function aWriter(task: Partial<BatchTask<number>> = {}) {
  const sent: { write: ConditionalWrite; answer: (sent: Sent) => void; fail: (error: Error) => void }[] = [];
  const [written, retried]: [number[], number[]] = [[], []];
  const send = (write: Mutation): Promise<Sent> =>
    new Promise((answer, fail) => void sent.push({ write: write as ConditionalWrite, answer, fail }));
  const writer = new BatchWriter<number>(
    { send },
    {
      nextCall: () => UNLIMITED,
      written: (ids) => void written.push(...ids),
      retry: (ids) => Promise.resolve(void retried.push(...ids)),
      ...task,
    },
  );
  /** Writes each plan as a batch of its own. */
  const writeEach = async (plans: readonly (PlannedWrite | undefined)[]): Promise<void> => {
    for (const [at, plan] of plans.entries()) {
      await writer.add(at, plan);
      await writer.flush();
    }
    await writer.end();
  };
  return { writer, sent, written, retried, writeEach };
}

it('a full batch is one write that checks the definition once', async () => {
  const { writer, sent } = aWriter();
  for (let id = 0; id <= BATCH.records; id++) await writer.add(id, insertOf(id));
  expect(sent.map(({ write }) => [write.checks.length, write.writes.length])).toEqual([[251, 250]]);
});

it.each([
  [1, 4],
  [700_000, 2],
])('records of %i bytes have %i batches in flight', async (bytes, count) => {
  const { sent, writeEach } = aWriter();
  void writeEach([0, 1, 2, 3, 4, 5].map((id) => insertOf(id, bytes)));
  await turns();
  expect(sent).toHaveLength(count);
  sent[0]?.answer(WRITTEN);
  await turns();
  expect(sent).toHaveLength(count + 1);
});

it('an ordered writer has one batch in flight', async () => {
  const { sent, writeEach } = aWriter({ isOrdered: true });
  void writeEach([insertOf(0), insertOf(1)]);
  await turns();
  expect(sent).toHaveLength(1);
});

it('a batch waits for an earlier one that inserts its parent', async () => {
  const { sent, writeEach } = aWriter();
  const child = insertOf(1);
  void writeEach([insertOf(0), { ...child, checks: [...child.checks, { key: keyOf(0), version: ANY_VERSION }] }]);
  await turns();
  expect(sent).toHaveLength(1);
  sent[0]?.answer(WRITTEN);
  await turns();
  expect(sent).toHaveLength(2);
});

it('only the batch with a mismatch is tried again', async () => {
  const { sent, written, retried, writeEach } = aWriter();
  const writing = writeEach([insertOf(0), insertOf(1)]);
  await turns();
  sent[0]?.answer({ outcome: 'mismatch', check: 1 });
  sent[1]?.answer(WRITTEN);
  await writing;
  expect([written, retried]).toEqual([[1], [0]]);
});

it.each([
  ['has no plan', undefined],
  ['writes the row of another', insertOf(0)],
  ['was planned by another definition', { ...insertOf(1), checks: [{ key: layout.prefix, version: 6n }] }],
])('a batch is not sent if a record %s', async (_, plan) => {
  const { writer, sent, retried } = aWriter();
  await writer.add(0, insertOf(0));
  await writer.add(1, plan);
  await writer.end();
  expect([sent, retried]).toEqual([[], [0, 1]]);
});

it('an error stops later batches, and is thrown when the others have ended', async () => {
  const { sent, written, writeEach } = aWriter();
  const ended = jest.fn();
  void writeEach([0, 1, 2, 3, 4, 5].map((id) => insertOf(id))).catch(ended);
  await turns();
  sent[0]?.fail(new Error('lost'));
  await turns();
  expect(ended).not.toHaveBeenCalled();
  for (const { answer } of sent) answer(WRITTEN);
  await turns();
  expect([sent.length, written, ended.mock.calls]).toEqual([4, [1, 2, 3], [[new Error('lost')]]]);
});

it('a writer that ends in order stays four batches ahead of a slow one, and throws the error of the first batch', async () => {
  const { sent, writeEach } = aWriter({ endsInOrder: true });
  const ended = writeEach([0, 1, 2, 3, 4, 5].map((id) => insertOf(id))).catch(String);
  await turns();
  for (const at of [1, 2]) sent[at]?.answer(WRITTEN);
  await turns();
  sent[3]?.fail(new Error('later'));
  await turns();
  sent[0]?.fail(new Error('first'));
  expect(await ended).toBe('Error: first');
  expect(sent).toHaveLength(4);
});
