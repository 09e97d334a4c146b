import type { Row } from '@synod/messages';
import type { Plan } from '../plans/planner';
import type { Position } from '../plans/positions';
import { checkClaimedPosition } from './claimed-position';
import { cursorAt, readCursor } from './cursor';
import { Execution, type QueryScope } from './execution';
import type { Goal, Match } from './step';

export interface PageRequest {
  readonly limit: number;
  readonly reverse: boolean;
  /** Cursor after which the page begins, or before which it ends. At most one is given. */
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  /** Number of matches to pass before the page, counted from its cursor. */
  readonly skip?: number | undefined;
  /** Size of records at which the page ends early. */
  readonly bytesMax: number;
}

export interface FoundPage {
  /** Rows of the records. */
  readonly rows: Row[];
  readonly cursor: string | undefined;
  readonly previous: string | undefined;
  readonly plan: Plan;
  /** Match that was read beyond the page, to learn that the page is not the last. */
  readonly beyond: Match | undefined;
  /** Positions between which a match changes the page when it comes or goes. Undefined stands for no limit. */
  readonly window: readonly [low: Position | undefined, high: Position | undefined];
}

export const PAGE_RECORDS = { default: 100, max: 10_000, skipMax: 10_000 } as const;

export async function readPage(scope: QueryScope, best: Plan, request: PageRequest): Promise<FoundPage> {
  const { layout } = scope;
  const { limit, bytesMax, skip = 0 } = request;
  const side = request.before === undefined ? 'after' : 'before';
  const given = request[side];
  const {
    plan,
    position: start,
    isClaimed,
  } = given === undefined
    ? { plan: best, position: undefined, isClaimed: false }
    : readCursor(layout, best, request, given, side);
  if (isClaimed && start !== undefined) await checkClaimedPosition(scope, plan, start, side);
  const reverse = request.reverse !== (side === 'before');
  const after = skip === 0 ? start : await positionAfter(scope, plan, { reverse, after: start }, skip);
  const execution = new Execution(scope, plan, { output: 'records', reverse, after, keep: limit + 1 }, bytesMax);
  const matches: Match[] = [];
  let beyond: Match | undefined;
  let bytes = 0;
  const isFull = (): boolean => matches.length === limit || bytes >= bytesMax;
  // A full page does not fail for its search after one more match. It has a cursor then, and the next page searches on.
  const givesUp = (): boolean => isFull() && execution.hasRejectedTooMany;
  while (beyond === undefined && !givesUp() && execution.goesOn()) {
    for (const match of await execution.next(isFull() ? 1 : limit + 1 - matches.length)) {
      if (isFull()) beyond ??= match;
      else matches.push(match);
      bytes += match.row.value.length;
    }
  }
  const cursorOf = (match: Match | undefined): string => cursorAt(layout, plan, request, match?.position ?? '');
  const onward = beyond !== undefined || givesUp() ? cursorOf(matches.at(-1)) : undefined;
  const back = after === undefined ? undefined : cursorOf(matches[0]);
  const rows = matches.map(({ row }) => row);
  const window = reverse ? ([beyond?.position, start] as const) : ([start, beyond?.position] as const);
  if (side === 'after') return { rows, cursor: onward, previous: back, plan, beyond, window };
  return { rows: rows.reverse(), cursor: back, previous: onward, plan, beyond, window };
}

/** Passes over up to `count` matches. Returns the position of the last one; `after` if there is none. */
async function positionAfter(
  scope: QueryScope,
  plan: Plan,
  { reverse, after }: Pick<Goal, 'reverse' | 'after'>,
  count: number,
): Promise<Position | undefined> {
  // A node that ignores `positions` returns records, which need no fields.
  const bare = { ...plan, query: { ...plan.query, select: [] } };
  const execution = new Execution(scope, bare, { output: 'records', positions: 'last', reverse, after, keep: count });
  let position = after;
  for (let left = count; left > 0 && execution.goesOn();) {
    const passed = await execution.pass(left);
    position = passed.last ?? position;
    left -= passed.count;
  }
  return position;
}

export async function readFirst(
  scope: QueryScope,
  plan: Plan,
  { reverse }: Pick<PageRequest, 'reverse'>,
): Promise<Row | undefined> {
  const execution = new Execution(scope, plan, { output: 'records', reverse, keep: 1 });
  while (execution.goesOn()) {
    const [match] = await execution.next(1);
    if (match !== undefined) return match.row;
  }
  return undefined;
}
