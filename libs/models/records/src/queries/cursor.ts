// A cursor is base64url of a format byte and a body. The body is the planner's choice and a position, which holds fields of one record.
//   format   after the format byte                        written
//   2        a tag, and the padded body, encrypted        if the collection has a `cursorSecret`
//   1        a checksum, and the body as it is            old data: until the upgrade from release 0.5.0 is finalized
// The tag and the checksum also cover the query's identity: the collection, the order, and the condition without its bounds.
// With `sort`, a position means the same under any index, and the choice is empty. Otherwise the cursor keeps its pages on one plan.
import { keyOfCursor, type ScanRange } from '@synod/messages';
import { ByteReader, ByteWriter, crc32, FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';
import { type Condition, conditionText, conjunctsOf } from '../conditions/condition';
import type { Layout } from '../layout';
import { isPlainOrder, orderText } from '../ordering';
import { continuedPlan, type Plan } from '../plans/planner';
import type { Position } from '../plans/positions';
import { relatedText } from '../plans/query';
import type { Source } from '../plans/source';
import { storedRangeOf } from '../plans/stored-range';
import { packed, unpacked } from '../tuple';
import { seal, unseal } from './cursor-seal';

/** First bytes of the formats. Their high bit tells them from the cursor of a list. */
const [PLAIN, SEALED] = [0x80 | OLDEST_FORMATS.queryCursor, 0x80 | FORMATS.queryCursor];
const PLAIN_HEADER_BYTES = 5;
const CURSOR_LENGTH_MAX = 32 << 10;

interface Direction {
  readonly reverse: boolean;
}

interface Decoded extends Pick<Plan, 'choice'> {
  readonly position: Position;
  readonly isSealed: boolean;
}

export interface CursorStart {
  readonly plan: Plan;
  readonly position: Position | undefined;
  /** Whether anyone could have made the cursor up, in a collection whose own cursors hide their fields. See claimed-position.ts. */
  readonly isClaimed: boolean;
}

/** @param position empty for the end of the results that lies behind the reader of the cursor */
export function cursorAt(layout: Layout, plan: Plan, direction: Direction, position: Position): string {
  const choice = plan.query.sort.length > 0 ? [] : plan.choice;
  const body = new ByteWriter().varint(choice.length);
  for (const number of choice) body.varint(number);
  const bytes = body.blob(unpacked(position)).finish();
  const identity = identityOf(layout, plan, direction);
  const { cursorSecret } = plan.definition;
  if (cursorSecret === undefined) return plainCursor(identity, bytes).toString('base64url');
  return Buffer.concat([Buffer.of(SEALED), seal(cursorSecret, identity, bytes)]).toString('base64url');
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
): CursorStart {
  const found = cursor.length > CURSOR_LENGTH_MAX ? undefined : decode(layout, best, direction, cursor);
  const isClaimed = found?.isSealed === false && best.definition.cursorSecret !== undefined;
  if (found === undefined || (isClaimed && best.definition.hadPlainCursors !== true)) {
    const advice =
      'pass the cursor of the previous page, with the same condition, sort and direction; only bounds may change';
    throw layout.error('invalid-argument', `${option} is not a cursor of this query: ${advice}`, {
      reason: 'invalid-cursor',
    });
  }
  const position = found.position || undefined;
  if (best.query.sort.length > 0 || found.choice.join() === best.choice.join())
    return { plan: best, position, isClaimed };
  const plan = best.query.index === undefined ? continuedPlan(layout, best, found.choice) : undefined;
  // Anyone can make up a cursor of format 1. It must not lead to an index that the query would never read, whose order shows its fields.
  const mayRead = ({ index, depth }: Source): boolean =>
    index === undefined || index.where !== undefined || depth > 0 || (index.stores !== undefined && found.isSealed);
  if (plan?.sources.every(mayRead)) return { plan, position, isClaimed };
  throw layout.error(
    'invalid-argument',
    `${option} is a cursor of an index that the query can no longer read; begin again, or use sort`,
    { reason: 'invalid-cursor' },
  );
}

function decode(layout: Layout, plan: Plan, direction: Direction, cursor: string): Decoded | undefined {
  const bytes = Buffer.from(cursor, 'base64url');
  try {
    if (bytes[0] !== SEALED && bytes[0] !== PLAIN) return decodeListCursor(layout, plan, direction, cursor);
    const body = bodyOf(bytes, identityOf(layout, plan, direction), plan.definition.cursorSecret);
    if (body === undefined || bytes.toString('base64url') !== cursor) return undefined;
    const from = new ByteReader(body, 'cursor');
    const choice: number[] = [];
    for (let left = from.varint(); left > 0; left--) choice.push(from.varint());
    return { choice, position: packed(from.blob()), isSealed: bytes[0] === SEALED };
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

/** Returns the body of a cursor; undefined if the cursor was changed, or belongs to another query. */
function bodyOf(cursor: Buffer, identity: Buffer, secret: string | undefined): Buffer | undefined {
  if (cursor[0] === SEALED) return secret === undefined ? undefined : unseal(secret, identity, cursor.subarray(1));
  const body = cursor.subarray(PLAIN_HEADER_BYTES);
  return plainCursor(identity, body).equals(cursor) ? body : undefined;
}

function plainCursor(identity: Buffer, body: Buffer): Buffer {
  const checksum = crc32(Buffer.concat([identity, body]));
  return new ByteWriter().byte(PLAIN).uint32(checksum).raw(body).finish();
}

function identityOf(layout: Layout, { query, order }: Plan, { reverse }: Direction): Buffer {
  const fields = (query.sort.length === 0 ? [] : order).map((each) => [
    each.field,
    each.relevance ?? (isPlainOrder(each) ? each.isDescending : orderText(each)),
  ]);
  const textOf = (condition: Condition): string => conditionText(withoutBounds(condition));
  const identity = JSON.stringify([layout.name, fields, reverse, textOf(query.condition)]);
  return Buffer.from(identity + relatedText(query, textOf));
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
  return { choice: plan.choice, position: layout.placeOf(key), isSealed: false };
}
