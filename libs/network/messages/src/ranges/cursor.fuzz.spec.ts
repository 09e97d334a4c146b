import { fuzz, ofKind } from '@synod/harness';
import { ByteWriter, crc32 } from '@synod/runtime';
import { ALL_KEYS, cursorAfter, keyOfCursor, type ListOrder } from './cursor';
import { contains } from './scan-range';

const range = (start: string, end: string) => ({ start: Buffer.from(start), end: Buffer.from(end) });
/** Lists of a prefix, of a range in the whole store, and of a range in a collection's index. */
const ORDERS: ListOrder[] = [
  { ...range('user/', 'user0'), reverse: false },
  { ...range('a', 'z'), reverse: true, scope: ALL_KEYS },
  { ...range('user/a', 'user/x'), reverse: false, scope: range('user/', 'user0') },
];
const cursors = ORDERS.map((order) => cursorAfter(order, Buffer.from('user/grace')));
const isOwnError = ofKind('invalid-argument');

function parse(text: Buffer, sample: number): Buffer {
  const order = ORDERS[sample]!;
  const key = keyOfCursor(order, text.toString(), 'after');
  expect(contains(order.scope ?? order, key)).toBe(true);
  return key;
}

function repair(bytes: Buffer, sample: number): Buffer {
  const { start, end, reverse } = { ...ORDERS[sample]!, ...ORDERS[sample]!.scope };
  const [format = 0] = bytes;
  const [flags, body] = [Number(reverse) + 2 * (format - 1), bytes.subarray(5)];
  const checksum = crc32(new ByteWriter().blob(start).blob(end).byte(flags).raw(body).finish());
  return Buffer.from(new ByteWriter().byte(format).uint32(checksum).raw(body).finish().toString('base64url'));
}

it('a damaged cursor of a list is never misread', () =>
  fuzz({
    samples: cursors.map((cursor) => Buffer.from(cursor)),
    tokens: [...'A_-=+/ %é'],
    parse,
    matches: (key, original) => key.equals(original),
    isOwnError,
  }));

it('a changed cursor with a correct checksum never leaves the scope of its list', () =>
  fuzz({ samples: cursors.map((cursor) => Buffer.from(cursor, 'base64url')), repair, parse, isOwnError }));
