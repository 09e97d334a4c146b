import { invariant } from '@synod/invariant';
import { spanHolds } from '@synod/messages';
import { type PointSnapshot, withSnapshot } from '@synod/runtime';
import type { ShardHost } from '../../leader/shard-host';
import type { RowWrite } from '../../state/commands';
import { keyText } from '../../state/rows/key-text';
import { ROWS } from '../../state/rows/shard-rows';
import { journalRow, movingKeyOf } from '../../state/splits/journal';
import type { Progress, SpanRow, Split } from '../../state/splits/span-row';
import type { Inheritance } from '../../state/splits/split-steps';
import { LEAD, SCALE_MAX, STEP_BYTES } from './led-shard';
import type { MovingRows } from './moving-rows';

/** The rows that a split moves or purges lie from this key on. */
const FIRST_ROW = Buffer.of(ROWS.keysByDeadline);

/** Parent at one position of its log. */
export interface Moment {
  readonly snapshot: PointSnapshot;
  readonly split: Split;
  readonly moving: MovingRows;
}

/** Returns the next rows of the copy of all rows. */
export async function copiedRows(
  host: ShardHost,
  { snapshot, split, moving }: Moment,
  { nextRow, journalCount }: Progress,
  scale: number,
): Promise<Inheritance> {
  const { rows, next } = await scan(host, snapshot, nextRow, scale, (row) => {
    const key = movingKeyOf(row);
    return key !== undefined && spanHolds(split.span, key);
  });
  return inheritance(host, split, rows, {
    kind: 'receiver',
    asOf: split.journalCount,
    nextRow: next && (await moving.seek(next)),
    journalCount,
  });
}

/** Returns the present values of the next rows that the journal names. After the commit of the split, the last ones hand the span over. */
export function changedRows(host: ShardHost, split: Split, progress: Progress): Inheritance {
  const {
    rows: { store, keys },
    highestTs,
  } = host.stateMachine;
  const rows = new Map<string, RowWrite>();
  // A step grows until it gains on the journal. After the commit, clients wait for the whole rest.
  const wantedCount = split.phase === 'copying' ? LEAD * (split.journalCount - progress.asOf) : Infinity;
  let { journalCount } = progress;
  for (let bytes = 0; journalCount < split.journalCount; journalCount++) {
    const count = journalCount - progress.journalCount;
    const scale = count < wantedCount ? SCALE_MAX : 1;
    if (count >= scale * host.options.collectRows || bytes >= scale * STEP_BYTES) break;
    const key = store.get(keys.row(journalRow(journalCount)));
    invariant(key !== undefined, 'journal-names-every-change');
    if (rows.has(keyText(key))) continue;
    const value = store.get(keys.row(key));
    rows.set(keyText(key), { key, value });
    bytes += key.length + (value?.length ?? 0);
  }
  const isLast = split.phase === 'committed' && journalCount === split.journalCount;
  const drops = store.get(keys.versions.keys.drops);
  // The child has got the rows that the drops hide, too.
  if (isLast && drops !== undefined) rows.set('drops', { key: keys.inShard(keys.versions.keys.drops), value: drops });
  const origin = { parent: host.parts.shard, ts: highestTs };
  const next: SpanRow = isLast
    ? { kind: 'owner', span: split.span, children: [], origin, split: undefined }
    : { kind: 'receiver', asOf: split.journalCount, nextRow: undefined, journalCount };
  return inheritance(host, split, [...rows.values()], next);
}

/** Returns the next rows that the parent needs no more, from `start` on. */
export function leftoverRows(host: ShardHost, start: Buffer): ReturnType<typeof scan> {
  const { ownership, rows } = host.stateMachine;
  return withSnapshot(rows.store, (snapshot) =>
    scan(host, snapshot, start, 1, (row) => {
      const key = movingKeyOf(row);
      return key === undefined ? row[0] === ROWS.journal : !ownership.holds(key);
    }),
  );
}

function inheritance(
  { stateMachine: { limits } }: ShardHost,
  split: Split,
  rows: RowWrite[],
  next: SpanRow,
): Inheritance {
  return {
    kind: 'inherit',
    asOf: split.journalCount,
    rows,
    next,
    safePoint: limits.safePoint,
    cutoverTs: limits.cutoverTs,
  };
}

/** Reads one step's amount of stored rows. Returns the wanted ones, and the row at which to go on. */
async function scan(
  { stateMachine, options }: ShardHost,
  snapshot: PointSnapshot,
  from: Buffer | undefined,
  scale: number,
  isWanted: (row: Buffer) => boolean,
): Promise<{ rows: RowWrite[]; next: Buffer | undefined }> {
  const { keys } = stateMachine.rows;
  const start = keys.row(from !== undefined && from.length > 0 ? from : FIRST_ROW);
  const rows: RowWrite[] = [];
  let [count, bytes] = [0, 0];
  for await (const { key: stored, value } of snapshot.range({ start, end: keys.all(ROWS.versions).end })) {
    const key = keys.inShard(stored);
    if (count++ >= scale * options.collectRows || bytes >= scale * STEP_BYTES) return { rows, next: key };
    bytes += key.length + value.length;
    if (isWanted(key)) rows.push({ key, value });
  }
  return { rows, next: undefined };
}
