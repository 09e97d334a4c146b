import type { Synod } from '@synod/sdk';
import { Draws, type ShownChange } from '@synod/simulation';
import { StoreWatches } from './store-watches';
import { Tally } from './tally';

/** Fake store whose watch shows each commit as `distort` returns it. The timestamp of a commit is its number. */
function storeWith(distort: (commit: ShownChange[]) => ShownChange[]): Synod {
  const commits: ShownChange[][] = [];
  const transaction = async (work: (tx: unknown) => unknown): Promise<void> => {
    const changes: ShownChange[] = [];
    const put = (key: string, value?: string) => changes.push({ key, value, version: BigInt(commits.length + 1) });
    await work({ put, delete: put });
    commits.push(changes);
  };
  async function* batches(after: string | undefined, signal: AbortSignal) {
    if (after === undefined) yield { changes: [], cursor: '0', timestamp: 0n, partial: false };
    for (let read = Number(after ?? 0); !signal.aborted;) {
      const commit = commits[read];
      if (commit === undefined) await new Promise(setImmediate);
      else yield { changes: distort(commit), cursor: String(++read), timestamp: BigInt(read), partial: false };
    }
  }
  const rowsAt = (at: bigint) =>
    [...new Map(commits.slice(0, Number(at)).flatMap((commit) => commit.map((row) => [row.key, row]))).values()].filter(
      ({ value }) => value !== undefined,
    );
  return {
    transaction,
    snapshot: (work: (past: unknown) => unknown, { at }: { at: bigint }) =>
      work({ entries: () => ({ toArray: () => rowsAt(at) }) }),
    kv: {
      put: (key: string, value: string) => transaction((tx) => (tx as Synod['kv']).put(key, value)),
      watch: (_: string, { after, signal }: { after?: string; signal: AbortSignal }) =>
        Object.assign(batches(after, signal), { ready: Promise.resolve() }),
    },
  } as unknown as Synod;
}

it.each<[string, (commit: ShownChange[]) => ShownChange[], string[]]>([
  ['is right', (commit) => commit, []],
  ['drops deletions', (commit) => commit.filter(({ value }) => value !== undefined), ['copy-equals-store']],
  ['tears commits', (commit) => commit.slice(-1), ['copy-equals-store', 'only-whole-commits-are-shown']],
])('the watchers of a storm judge a watch that %s', async (_, distort, checks) => {
  const synod = storeWith(distort);
  const random = new Draws(1, 'test', '');
  const workload = new StoreWatches({ prefix: 'p/', connections: [synod], random, tally: new Tally() });
  await workload.prepare();
  for (let step = 0; step < 30; step++) await workload.step(synod);
  await workload.finish(synod);
  const failed = Object.entries(workload.check()).filter(([, { verdict }]) => verdict !== 'legal');
  expect(failed.map(([name]) => name)).toEqual(checks);
});
