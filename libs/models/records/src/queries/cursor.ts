// A cursor of `FORMATS.queryCursor` is base64url of: the format byte, a checksum, the planner's choice, and a position.
// The checksum covers the collection, the order, and the condition without its bounds. It detects mistakes, and is no signature.
// With `sort`, a position means the same under any index, and the choice is empty. Otherwise the cursor keeps its pages on one plan.
import { keyOfCursor, type ScanRange } from '@synod/messages';
import { ByteReader, ByteWriter, crc32, FORMATS, SynodError } from '@synod/runtime';
import { type Condition, conditionText, conjunctsOf } from '../conditions/condition';
import type { Layout } from '../layout';
import { isPlainOrder, orderText } from '../ordering';
import { chosenPlan, type Plan } from '../plans/planner';
import type { Position } from '../plans/positions';
import { storedRangeOf } from '../plans/stored-range';
import { packed, unpacked } from '../tuple';

/** First byte of the cursor. Its high bit tells it from the cursor of a list. */
const FORMAT_BYTE = 0x80 | FORMATS.queryCursor;
const HEADER_BYTES = 5;
const CURSOR_LENGTH_MAX = 32 << 10;

interface Direction {
  readonly reverse: boolean;
}

interface Decoded extends Pick<Plan, 'choice'> {
  readonly position: Position;
}

/** @param position empty for the end of the results that lies behind the reader of the cursor */
export function cursorAt(layout: Layout, plan: Plan, direction: Direction, position: Position): string {
  const choice = plan.order.length > 0 ? [] : plan.choice;
  const body = new ByteWriter().varint(choice.length);
  for (const number of choice) body.varint(number);
  return encode(layout, plan, direction, body.blob(unpacked(position)).finish());
}

/**
 * Returns the position of a cursor, and the plan by which to go on.
 * @param option name of the argument in the error message
 * @throws {SynodError} `invalid-argument`
 */
export function readCursor(
  layout: Layout,
  best: Plan,
  direction: Direction,
  cursor: string,
  option: string,
): { readonly plan: Plan; readonly position: Position | undefined } {
  const found = cursor.length > CURSOR_LENGTH_MAX ? undefined : decode(layout, best, direction, cursor);
  if (found === undefined) {
    const advice =
      'pass the cursor of the previous page, with the same condition, sort and direction; only bounds may change';
    throw layout.error('invalid-argument', `${option} is not a cursor of this query: ${advice}`, {
      reason: 'invalid-cursor',
    });
  }
  const position = found.position || undefined;
  if (best.order.length > 0 || found.choice.join() === best.choice.join()) return { plan: best, position };
  const plan = best.query.index === undefined ? chosenPlan(best.definition, best.query, found.choice) : undefined;
  // The next cursor shows the fields of the index, so a made-up one must not lead to an index that the query would never read.
  if (plan?.sources.every(({ index, depth }) => index === undefined || index.where !== undefined || depth > 0))
    return { plan, position };
  throw layout.error(
    'invalid-argument',
    `${option} is a cursor of an index that the query can no longer read; begin again, or use sort`,
    { reason: 'invalid-cursor' },
  );
}

function decode(layout: Layout, plan: Plan, direction: Direction, cursor: string): Decoded | undefined {
  const bytes = Buffer.from(cursor, 'base64url');
  try {
    if (bytes[0] !== FORMAT_BYTE) return decodeListCursor(layout, plan, direction, cursor);
    const body = bytes.subarray(HEADER_BYTES);
    if (encode(layout, plan, direction, body) !== cursor) return undefined;
    const from = new ByteReader(body, 'cursor');
    const choice: number[] = [];
    for (let left = from.varint(); left > 0; left--) choice.push(from.varint());
    return { choice, position: packed(from.blob()) };
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

function encode(layout: Layout, { query, order }: Plan, { reverse }: Direction, body: Buffer): string {
  const fields = order.map((each) => [each.field, isPlainOrder(each) ? each.isDescending : orderText(each)]);
  const identity = JSON.stringify([layout.name, fields, reverse, conditionText(withoutBounds(query.condition))]);
  const checksum = crc32(Buffer.concat([Buffer.from(identity), body]));
  return new ByteWriter().byte(FORMAT_BYTE).uint32(checksum).raw(body).finish().toString('base64url');
}

function withoutBounds(condition: Condition): Condition {
  const parts = conjunctsOf(condition).flatMap((part): Condition | [] => {
    if ('part' in part) return { ...part, part: withoutBounds(part.part) };
    if (part.kind === 'any') return { kind: 'any', parts: part.parts.map(withoutBounds) };
    return part.kind === 'bounds' ? [] : part;
  });
  return { kind: 'all', parts };
}

/** Old data: a query by the name of an index had the cursors of a list. */
function decodeListCursor(layout: Layout, plan: Plan, { reverse }: Direction, cursor: string): Decoded | undefined {
  const range = storedRangeOf(plan);
  if (range === undefined) return undefined;
  const keysOf = ({ start, end }: typeof range.scope): ScanRange => ({
    start: layout.keyAt(start),
    end: layout.keyAt(end),
  });
  const key = keyOfCursor({ ...keysOf(range), reverse, scope: keysOf(range.scope) }, cursor, 'after');
  return { choice: plan.choice, position: layout.placeOf(key) };
}
