import { messageCodec } from '@synod/messages';
import { ABANDONED, URGENT } from '@synod/runtime';
import { decodeRange } from '../services/wire/decode';
import { encodeRange, encodeRangeInSlices } from '../services/wire/encode';
import { readRange } from '../state/read';
import type { RangeResult } from '../state/results';
import { StateBench } from '../testing/state-bench';
import { readInSlices } from './sliced-read';

const REQUEST = messageCodec('etcdserverpb.RangeRequest');
const RESPONSE = messageCodec('etcdserverpb.RangeResponse');
const ALL = decodeRange(REQUEST.decode(REQUEST.encode({ key: Buffer.from('a'), rangeEnd: Buffer.from('b') })));
const bench = new StateBench();
for (let index = 0; index < 1_500; index++) bench.put(`a${index}`, 'old');

async function read(betweenSlices: () => Promise<void> | undefined): Promise<RangeResult> {
  const work = { slice: (lane?: string) => (lane === 'long' ? betweenSlices() : undefined) };
  return (await readInSlices(bench.store, work, (rows) => readRange(bench.machine.keySpace, rows, ALL))) as RangeResult;
}

it('a long range runs in slices, and shows one revision while keys change', async () => {
  const before = await read(() => undefined);
  let slices = 0;
  const during = await read(async () => {
    bench.put('a999', `new ${++slices}`);
  });
  expect([during.revision, during.count, during.entries.at(-1)?.value.toString()]).toEqual([
    before.revision,
    1_500n,
    'old',
  ]);
  expect(slices).toBe(5);
});

it('a long range ends when its caller leaves', async () => {
  await expect(read(() => Promise.reject(ABANDONED))).rejects.toBe(ABANDONED);
});

it('a response that is encoded in slices equals one that is encoded at once', async () => {
  const result = await read(() => undefined);
  const header = () => ({ revision: '7' });
  const [whole, sliced] = [encodeRange(result, header), await encodeRangeInSlices(result, header, URGENT)];
  const [received, expected] = [sliced, whole].map((response) =>
    JSON.stringify(RESPONSE.decode(RESPONSE.encode(response))),
  );
  expect(received).toBe(expected);
});
