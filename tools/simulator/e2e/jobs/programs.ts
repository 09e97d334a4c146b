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
/**
 * Number of calls to the job's code after which a task pauses until the test resumes it.
 * By this call, the task has written one batch to the store and has collected part of the next batch.
 */
const GATED_CALL = 90;

const limits = { recordSeconds: 600 };
const copy = ({ value, emit }: JobRecord): void => emit(value, 1);
let calls = 0;

/** Job whose key-value pairs overflow a task's in-memory table and spill to disk. The table gets an eighth of `memoryMb`. */
const SPILLING = {
  map: ({ value, emit }) => emit(value, value.padEnd(300_000)),
  reduce: (key, values, emit, count) => fanOut(key, [...values].length, { emit, count }),
  limits: { ...limits, memoryMb: 400 },
} satisfies JobDefinition;

/**
 * Job that pauses in one map call until the test resumes it. Its values are long, so that each map output is written to a file and the
 * shuffle takes time.
 */
const gatedMap = (folder: string) =>
  ({
    map(record) {
      if (record.value === '150') waitAtGate(folder);
      record.emit(record.value, record.value.padEnd(20_000));
    },
    reduce: (key, values, emit, count) => fanOut(key, [...values].length, { emit, count }),
    limits,
  }) satisfies JobDefinition;

export const PROGRAMS = {
  gatedMap,
  /** The same with map outputs on both workers. Otherwise the quicker worker could do the whole job, without any shuffle between the two. */
  gatedShuffle: (folder) => ({
    ...gatedMap(folder),
    map(record) {
      meet(folder, 'worker', process.ppid);
      gatedMap(folder).map(record);
    },
  }),
  /** Job that pauses while a spill to disk is half written. It pauses in the combiner, which runs for each key of a spill. */
  gatedSpill: (folder) => ({
    ...SPILLING,
    combine(key, values, emit) {
      if (++calls === GATED_CALL && hasSpilled()) waitAtGate(folder);
      for (const value of values) emit(key, value);
    },
  }),
  /** Job that pauses while a reduce task merges its spill files. */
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
  /** Job that can finish only if two map tasks run in parallel, and later two reduce tasks run in parallel. */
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
  /** Job that records each map call in a file. Its map function is asynchronous, so the scheduler starts no backup attempts. */
  counted: (folder) => ({
    async map(record) {
      appendFileSync(path.join(folder, 'calls'), '.');
      fanOut(record.value, 1, record);
    },
  }),
  /** Job that kills or delays its executor at random. */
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

/** Emits the results of a record. Each key gets a random suffix, so that a result that is written twice appears as two keys. */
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

/** Waits until two processes have reached a stage. */
function meet(folder: string, stage: string, pid = process.pid): void {
  writeFileSync(path.join(folder, `${stage}.${pid}`), '');
  while (readdirSync(folder).filter((name) => name.startsWith(stage)).length < 2) sleep(10);
}

/** Randomly kills or delays the executor. In a task attempt that calls this 25 times, each fault occurs with a probability of about 1/3. */
function misbehave(): void {
  if (Math.random() < 1 / 60) process.kill(process.pid, 'SIGKILL');
  if (Math.random() < 1 / 60) sleep(Math.random() * 2_000);
}

function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
