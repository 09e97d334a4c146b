import { readFileSync } from 'node:fs';
import path from 'node:path';
import { decodeCommand, encodeCommand, type ShardCommand } from '../commands';
import { LockTable, type Prepared } from '../rows/lock-table';
import { afterStep } from './after-step';
import { Ownership } from './ownership';
import { decodeSpanRow, encodeSpanRow, type Owner, type SpanRow } from './span-row';
import type { Inheritance } from './split-steps';

const DEFINITION = '\0synod/c/t/';
const [STAYS, MOVES] = [`${DEFINITION}a`, `${DEFINITION}z`];
const kept = { start: '\0synod/c/', end: `${DEFINITION}m` };
const given = { start: kept.end, end: '\0synod/c0' };
const begin = { kind: 'begin', child: 17, kept, given } as const;
const commit = { kind: 'commit', child: 17 } as const;
const attempt = { txn: { id: 'a'.repeat(32), anchor: 0 }, attempt: 1, priority: 1n };
const NO_LOCKS = new LockTable();
const copying = afterStep(undefined, begin, NO_LOCKS)!;
const committed = afterStep(copying, commit, NO_LOCKS)!;
const child: Owner = { kind: 'owner', span: given, children: [], origin: { parent: 16, ts: 9n }, split: undefined };
const receiver = (asOf: number): SpanRow => ({ kind: 'receiver', asOf, nextRow: Buffer.of(32), journalCount: 2 });
const rowsAsOf = (asOf: number, next = receiver(asOf)): Inheritance => ({
  kind: 'inherit',
  asOf,
  next,
  safePoint: 3n,
  cutoverTs: undefined,
  rows: [
    { key: Buffer.of(32, 1), value: Buffer.of(7) },
    { key: Buffer.of(14), value: undefined },
  ],
});

it.each<[string, Partial<Prepared>, boolean]>([
  ['writes a key that stays', { exclusive: [STAYS], shared: [DEFINITION] }, true],
  ['has scanned keys that stay', { ranges: [{ start: STAYS, end: kept.end }] }, true],
  ['has read a moving key', { shared: [MOVES] }, false],
  ['has scanned across the cut', { ranges: [{ start: STAYS, end: MOVES }] }, false],
  ['writes the definition', { exclusive: [DEFINITION] }, false],
])('beside a prepared transaction that %s (%j), a split commits: %s', (_name, held, commits) => {
  const locks = new LockTable();
  locks.add({ phase: 'prepared', lock: { ...attempt, prepTs: 1n }, exclusive: [], shared: [], ranges: [], ...held });
  expect(afterStep(copying, commit, locks)).toEqual(commits ? committed : undefined);
});

// Invariant `locks-never-move`.
it('a split commits only after a prepared transaction that writes a moving key has ended', () => {
  const locks = new LockTable();
  const lock = { ...attempt, prepTs: 1n };
  const writer: Prepared = { phase: 'prepared', lock, exclusive: [MOVES], shared: [], ranges: [] };
  locks.add(writer);
  expect(afterStep(copying, commit, locks)).toBeUndefined();
  locks.remove(writer);
  expect(afterStep(copying, commit, locks)).toEqual(committed);
});

it('a step out of its order has no effect', () => {
  const [purge, end] = [{ kind: 'purge', child: 17, rows: [] } as const, { kind: 'end', child: 17 } as const];
  const steps = [begin, commit, purge, end];
  let row: SpanRow | undefined;
  const possible = [...steps, begin].map((next) => {
    const kinds = steps.filter((step) => afterStep(row, step, NO_LOCKS) !== undefined).map(({ kind }) => kind);
    row = afterStep(row, next, NO_LOCKS);
    return kinds.join();
  });
  expect(possible).toEqual(['begin', 'commit', 'purge', 'purge,end', '']);
});

it('a child refuses older rows, and all rows after the handover', () => {
  expect(afterStep(receiver(5), rowsAsOf(4), NO_LOCKS)).toBeUndefined();
  expect(afterStep(receiver(5), rowsAsOf(4, child), NO_LOCKS)).toBeUndefined();
  expect(afterStep(receiver(5), rowsAsOf(5, child), NO_LOCKS)).toEqual(child);
  expect(afterStep(child, rowsAsOf(6), NO_LOCKS)).toBeUndefined();
});

it('a transaction that has missed a split may use the keys that stay, but no range, and may not write the definition', () => {
  const parent = new Ownership(committed);
  const writing = (key: string) => ({
    attempt,
    reads: [{ key: DEFINITION, version: 1n }],
    writes: [{ key, value: undefined }],
  });
  const works = [
    writing(STAYS),
    writing(MOVES),
    writing(DEFINITION),
    { ...writing(STAYS), ranges: [{ start: STAYS, end: MOVES }] },
  ];
  expect(works.map((work) => parent.admits(work))).toEqual([true, false, false, false]);
  expect(works.map((work) => parent.admits({ ...work, epoch: 1 }))).toEqual([true, false, true, true]);
});

it('the rows and commands of splits keep the bytes of format 1', () => {
  const rows = [copying, committed, child, receiver(5)];
  const steps = [
    begin,
    commit,
    rowsAsOf(5),
    { kind: 'purge', child: 17, rows: [Buffer.of(18)] } as const,
    { kind: 'end', child: 17 } as const,
  ];
  const commands: ShardCommand[] = [
    ...steps.map((step) => ({ kind: 'split', step }) as const),
    { kind: 'prepare', work: { attempt, reads: [], writes: [], ranges: [], epoch: 2 } },
  ];
  const frozen = readFileSync(path.join(__dirname, '../../../testdata/span-rows-1.hex'), 'utf8').trim().split('\n');
  expect([...rows.map(encodeSpanRow), ...commands.map(encodeCommand)].map((bytes) => bytes.toString('hex'))).toEqual(
    frozen,
  );
  const decoded = frozen.map((hex, at) => (at < rows.length ? decodeSpanRow : decodeCommand)(Buffer.from(hex, 'hex')));
  expect(decoded).toEqual([...rows, ...commands]);
});
