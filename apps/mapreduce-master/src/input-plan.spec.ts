import type { mapreduceV1 } from '@synod/messages';
import { planInput, type SnapshotStore } from './input-plan';
import { jobSpecOf } from './job-spec';

const key = Buffer.from('k');
const store: SnapshotStore = {
  openSnapshot: () => Promise.resolve(1n),
  hold: (ts) => ({ ts, release: () => undefined }),
  async *rows() {
    for (let row = 0; row <= 100_000; row++) yield { key, value: key };
  },
};
const specOf = (input: object) =>
  jobSpecOf({
    builtIn: 'BUILT_IN_PROGRAM_INDEX',
    output: '/out',
    splitBytes: '1',
    ...input,
  } as mapreduceV1.JobSpec__Output);

it.each([
  { input: 'files', files: { glob: process.execPath } },
  { input: 'store', store: { prefix: key } },
])('a job with too many splits of $input is refused', async (input) => {
  await expect(planInput(specOf(input), store, 1n, undefined)).rejects.toThrow('raise split_bytes');
});

it('a prefix that is longer than any key is refused', () => {
  expect(() => specOf({ input: 'store', store: { prefix: Buffer.alloc(99_999) } })).toThrow('store.prefix');
});
