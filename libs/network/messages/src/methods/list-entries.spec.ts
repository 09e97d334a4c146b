import * as fc from 'fast-check';
import { messageCodec } from '../protobuf/message-codec';
import { exceedsEntries } from './list-entries';

const TXN = '/etcdserverpb.KV/Txn';
const txn = messageCodec('etcdserverpb.TxnRequest');

function entriesIn(value: unknown): number {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return 0;
  return Object.values(value).reduce<number>(
    (sum, each) => sum + entriesIn(each),
    Array.isArray(value) ? value.length : 0,
  );
}

it.each([
  ['nested lists', TXN, txn.encode({ compare: [{}], success: [{ requestTxn: { failure: [{}, {}, {}] } }] }), 5],
  [
    'a value that looks like a list',
    TXN,
    txn.encode({ success: [{ requestPut: { value: Buffer.alloc(99, '\x12\0') } }] }),
    1,
  ],
  ['entries whose tags claim to be numbers', TXN, Buffer.alloc(20, '\x10\0'), 10],
  ['entries before a malformed end', TXN, Buffer.from('\x12\0\x12\0\x12\0\x7f'), 3],
  [
    'packed numbers',
    '/synod.storage.v1.Dispatch/Poll',
    messageCodec('synod.storage.v1.PollRequest').encode({ cancelledIds: [1, 300, 70_000] }),
    3,
  ],
])('the count is exact for %s', (_, method, request, count) => {
  expect([count - 1, count].map((max) => exceedsEntries(method, request, max))).toEqual([true, false]);
});

it('the decoder builds no more entries than were counted, whatever the bytes', async () => {
  const byte = fc.constantFrom(0, 0, 0, 0, 2, 4, 0x08, 0x0a, 0x10, 0x12, 0x15, 0x1a, 0x22, 0x78, 0x80);
  let compared = 0;
  for (const bytes of await fc.sample(fc.array(byte, { minLength: 2, maxLength: 12 }), { numRuns: 20_000 })) {
    let built: number;
    try {
      built = entriesIn(txn.decode(Buffer.from(bytes)));
    } catch {
      continue;
    }
    if (built > 0) compared++;
    expect(exceedsEntries(TXN, Buffer.from(bytes), built - 1)).toBe(true);
  }
  expect(compared).toBeGreaterThan(100);
});
