import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { JobDefinition, JobRecord } from '@synod/engine';

// Jobs that run in executors. Each job talks to its test through the files of a folder.

/** Number of input records. The records are the numbers from 0. */
export const RECORDS = 200;
/** Number of results for each record. */
export const FANOUT = 40;
/** Number of the call that waits at the gate. By then, a task has written one batch into the store and collected a part of the next. */
const GATED_CALL = 90;

const limits = { recordSeconds: 600 };
const copy = ({ value, emit }: JobRecord): void => emit(value, 1);
let calls = 0;

/** Job whose pairs exceed the table of one task. A table gets an eighth of `memoryMb`. */
const SPILLING = {
  map: ({ value, emit }) => emit(value, value.padEnd(300_000)),
  reduce: (key, values, emit, count) => fanOut(key, [...values].length, { emit, count }),
  limits: { ...limits, memoryMb: 400 },
} satisfies JobDefinition;

export const PROGRAMS = {
  /** Waits at the gate in one map call. The values are long, so that each map output has a file and the shuffle takes time. */
  gatedMap: (folder) => ({
    map(record) {
      if (record.value === '150') waitAtGate(folder);
      record.emit(record.value, record.value.padEnd(20_000));
    },
    reduce: (key, values, emit, count) => fanOut(key, [...values].length, { emit, count }),
    limits,
  }),
  /** Waits at the gate while a spill is half written. The combiner runs for each key of a spill. */
  gatedSpill: (folder) => ({
    ...SPILLING,
    combine(key, values, emit) {
      if (++calls === GATED_CALL && hasSpilled()) waitAtGate(folder);
      for (const value of values) emit(key, value);
    },
  }),
  /** Waits at the gate while a reduce task merges its spills. */
  gatedMerge: (folder) => ({
    ...SPILLING,
    reduce(key, values, emit, count) {
      if (++calls === GATED_CALL && hasSpilled()) waitAtGate(folder);
      SPILLING.reduce(key, values, emit, count);
    },
  }),
  gatedReduce: (folder) => ({
    map: copy,
    reduce(key, values, emit, count) {
      if (++calls === GATED_CALL) waitAtGate(folder);
      fanOut(key, [...values].length, { emit, count });
    },
    limits,
  }),
  gatedBackfill: (folder) => ({
    map(record) {
      if (++calls === GATED_CALL) waitAtGate(folder);
      fanOut(record.value, 1, record);
    },
    limits,
  }),
  /** Job that can finish only if two map tasks run in parallel, and two reduce tasks do too. */
  parallel: (folder) => ({
    map(record) {
      meet(folder, 'map');
      copy(record);
    },
    reduce(key, values, emit, count) {
      meet(folder, 'reduce');
      fanOut(key, [...values].length, { emit, count });
    },
  }),
  /** Logs each map call. An asynchronous map gets no backup attempts. */
  counted: (folder) => ({
    async map(record) {
      appendFileSync(path.join(folder, 'calls'), '.');
      fanOut(record.value, 1, record);
    },
  }),
  /** Kills or delays its executor at random. */
  crashing: () => ({
    map(record) {
      misbehave();
      copy(record);
    },
    reduce(key, values, emit, count) {
      misbehave();
      fanOut(key, [...values].length, { emit, count });
    },
  }),
} satisfies Record<string, (folder: string) => JobDefinition>;

/** Emits the results of a record. Each key ends with a random text, so that a repeated write shows as a second key. */
function fanOut(record: string, value: number, { emit, count }: Pick<JobRecord, 'emit' | 'count'>): void {
  for (let index = 0; index < FANOUT; index++) emit(`${record}.${index}#${randomUUID()}`, value);
  count('fanned');
}

function hasSpilled(): boolean {
  return readdirSync(tmpdir()).some((name) => name.endsWith('.spills') && statSync(path.join(tmpdir(), name)).size > 0);
}

function waitAtGate(folder: string): void {
  writeFileSync(path.join(folder, `waiting.${process.pid}.${process.ppid}`), '');
  while (!existsSync(path.join(folder, 'open'))) sleep(10);
}

function meet(folder: string, stage: string): void {
  writeFileSync(path.join(folder, `${stage}.${process.pid}`), '');
  while (readdirSync(folder).filter((name) => name.startsWith(stage)).length < 2) sleep(10);
}

/** Ends about a third of the attempts with 25 calls, and delays another third. */
function misbehave(): void {
  if (Math.random() < 1 / 60) process.kill(process.pid, 'SIGKILL');
  if (Math.random() < 1 / 60) sleep(Math.random() * 2_000);
}

function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
