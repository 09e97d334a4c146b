import { QUEUES_PREFIX } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { findQueues } from './pages';

async function search(stored: readonly string[]): Promise<{ names: string[]; requests: number; keys: number }> {
  const sorted = stored.map((key) => Buffer.from(key)).sort((a, b) => a.compare(b));
  const cost = { requests: 0, keys: 0 };
  const found = await findQueues((start, end, limit) => {
    const page = sorted.filter((key) => key.compare(start) >= 0 && key.compare(end) < 0).slice(0, limit);
    cost.requests++;
    cost.keys += page.length;
    return Promise.resolve(page);
  });
  return { names: found.map(({ name }) => name), ...cost };
}

it('the search for queues needs few requests for many empty queues', async () => {
  const all = Array.from({ length: 2_000 }, (_, index) => `tenant ${1_000 + index}`);
  const { names, requests } = await search(all.map((name) => new QueueKeys(name).about));
  expect(names).toEqual(all);
  expect(requests).toBeLessThan(10);
});

it('the search for queues reads few keys of long queues, and passes keys of no queue', async () => {
  const messages = (name: string): string[] =>
    Array.from({ length: 500 }, (_, at) => new QueueKeys(name).dueAt(at, 'm'));
  const { names, keys } = await search([
    ...['a', 'ab', 'c'].flatMap(messages),
    `${QUEUES_PREFIX}0`,
    `${QUEUES_PREFIX}b`,
  ]);
  expect(names).toEqual(['a', 'ab', 'c']);
  expect(keys).toBeLessThan(20);
});

it.each([1, 2, 3])('a queue is bare only if it has no other key, also in pages of %i', async (size) => {
  const stored = ['a/about', 'b/about', 'b/dead/1', 'c/about', 'c/settings', 'd/due/1', 'e/about'].map((key) =>
    Buffer.from(QUEUES_PREFIX + key),
  );
  const found = await findQueues((start) =>
    Promise.resolve(stored.filter((key) => key.compare(start) >= 0).slice(0, size)),
  );
  expect(found.map(({ name, isBare }) => (isBare ? `(${name})` : name)).join(' ')).toBe('(a) b c d (e)');
});
