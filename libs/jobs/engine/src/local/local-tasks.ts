import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { partitionCount } from '@synod/kernel';
import { absentColumnReason, addCounters, shownCounters, SkipTally } from '@synod/mapreduce';
import { allSkippedReason } from '../attempt/all-skipped';
import { badInput } from '../attempt/failure';
import type { Program } from '../programs/program';
import type { JobSettings } from '../settings/settings';
import { settingsFor } from '../settings/sources';
import type { ShuffleClient } from '../shuffle/shuffle-client';
import type { ExecutorPorts } from '../attempt/ports';
import { runAttempt } from '../tasks/executor';
import type { Finished, MapOrder, Order, OutputOrder, ShuffleOrder, SplitOrder } from '../attempt/orders';

/** Tasks of a job that runs in one process. */
export interface LocalPlan {
  readonly program: Program;
  readonly settings: JobSettings;
  readonly splits: readonly (SplitOrder & Pick<MapOrder, 'source'>)[];
  readonly partitions: ShuffleOrder['partitions'];
  /** Returns the destination for the results of the task with the given index. */
  readonly outputOf: (index: number) => OutputOrder;
  /** Folder for temporary files. */
  readonly folder: string;
}

/**
 * Runs all tasks of a job one after another, and returns their reports.
 * Source: Dean & Ghemawat, OSDI 2004, §4.7.
 */
export async function runTasks(
  { program, settings, splits, partitions, outputOf, folder, ...mode }: LocalPlan & Pick<Order, 'skip' | 'placeFile'>,
  ports: Omit<ExecutorPorts, 'shuffle'>,
): Promise<Finished[]> {
  const runs = new Map<string, readonly number[]>();
  const allPorts = { ...ports, shuffle: localShuffle(folder, runs) };
  const common = (attempt: string) =>
    ({
      ...mode,
      attempt,
      settings,
      program: { kind: 'user', path: '' },
      scratchPrefix: path.join(folder, attempt),
    }) as const;
  const reports: Finished[] = [];
  for (const [index, split] of splits.entries()) {
    const attempt = `local-m${index}`;
    const shuffle = { kind: 'shuffle', partitions, runFile: path.join(folder, attempt) } as const;
    const output = program.kind === 'map-only' ? outputOf(index) : shuffle;
    const { source = '' } = split;
    const input = {
      split,
      source,
      settings: settingsFor(settings, source),
      lookupTs: settings.lookups === true ? 1n : undefined,
    };
    const report = await runAttempt({ ...common(attempt), ...input, kind: 'map', output }, program, allPorts);
    if (report.run !== undefined) runs.set(attempt, report.run.offsets);
    reports.push(report);
  }
  const absence = absentColumnReason(reports.flatMap(({ counters }) => Object.entries(counters)));
  if (absence !== undefined) throw badInput(absence);
  if (program.kind === 'map-only') return checked(reports, settings);
  const sources = [{ address: 'local', attempts: [...runs.keys()] }];
  for (let start = 0; start < partitionCount(partitions); start++) {
    const task = { kind: 'reduce', partitions: { start, end: start + 1 }, sources, output: outputOf(start) } as const;
    reports.push(await runAttempt({ ...common(`local-r${start}`), ...task }, program, allPorts));
  }
  return checked(reports, settings);
}

/** Applies the rules that the master applies to all tasks together. */
function checked(all: readonly Finished[], { skippedMax }: JobSettings): Finished[] {
  const reports = withoutRepeats(all, new SkipTally());
  const counters = {};
  for (const report of reports) addCounters(counters, report.counters);
  const listed = reports.flatMap(({ skipped }) => skipped.map(({ place, message }) => ({ ...place, message })));
  if (listed.length > skippedMax)
    throw badInput(`user code failed on ${listed.length} records, but the job may skip at most ${skippedMax}`);
  const reason = allSkippedReason(counters, listed);
  if (reason !== undefined) throw badInput(reason);
  return reports.map((report) => ({ ...report, counters: shownCounters(Object.entries(report.counters)) }));
}

/** Adds the skipped records of reports to a tally, and returns the reports without those that the tally had already. */
export function withoutRepeats(reports: readonly Finished[], tally: SkipTally): Finished[] {
  return reports.map((report) => {
    const first = new Set(tally.firstOf(report.skipped.map(({ place }) => place)));
    return { ...report, skipped: report.skipped.filter(({ place }) => first.has(place)) };
  });
}

/** @param runs offsets of the partitions in each map output */
function localShuffle(folder: string, runs: ReadonlyMap<string, readonly number[]>): ShuffleClient {
  return {
    async *fetch(_address, { partitions, sources }) {
      for (const [index, { attempt, offset }] of sources.entries()) {
        const offsets = runs.get(attempt)!;
        const file = {
          path: path.join(folder, attempt),
          start: offsets[partitions.start]! + offset,
          end: offsets[partitions.end]!,
        };
        yield { index, file, data: new Uint8Array(), last: true, missing: false };
      }
    },
  };
}

export async function inTemporaryFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-job-'));
  try {
    return await use(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
