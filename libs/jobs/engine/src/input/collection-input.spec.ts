import { defineJob, runLocal } from '../jobs';

const job = defineJob<{ at: Date; cents: bigint }>({
  input: { collection: 'orders' },
  map: ({ data, emit }) => emit(String(data.at.getUTCFullYear()), String(data.cents * 2n)),
});

it('a local run gives map the records of a collection with their types', async () => {
  expect((await runLocal(job, [{ at: new Date(0), cents: 4n }])).pairs).toEqual([['1970', '8']]);
});

it('a collection takes no options of files', async () => {
  const input = { collection: 'orders', delimiter: ';' };
  await expect(async () => runLocal(defineJob({ input, map: () => undefined }), [])).rejects.toThrow('delimiter');
});
