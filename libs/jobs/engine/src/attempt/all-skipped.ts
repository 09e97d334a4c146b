import type { Counters } from '@synod/mapreduce';

interface Skipped {
  readonly id: string;
  readonly stage: string;
  readonly message: string;
}

/**
 * Returns the reason why a job fails although it may skip: its function has failed on every record, or on every key. Returns undefined
 * otherwise. The only record of a job may be skipped, because it is no more than one bad record.
 * @param counters totals of all tasks
 * @param listed skipped records, among which may be keys that were left alone
 */
export function allSkippedReason(counters: Counters, listed: readonly Skipped[]): string | undefined {
  const skippedIn = (stage: string): Skipped[] => listed.filter((it) => it.stage === stage && it.id !== '');
  const { 'map-input-records': records = 0, 'map-input-batches': batches = 0, 'reduce-groups': groups = 0 } = counters;
  const [inMap, inReduce] = [skippedIn('map'), skippedIn('reduce')];
  // A worker of 0.5.0 does not count its batches, so its pairs must show that a call has passed.
  const pairs = counters['map-output-pairs'] ?? 0;
  if (inMap.length > 1 && records + batches + pairs === 0) return reason('record', inMap[0]!);
  return inReduce.length > 1 && inReduce.length === groups ? reason('key', inReduce[0]!) : undefined;
}

function reason(unit: string, first: Skipped): string {
  return `every ${unit} has failed, and onError: 'skip' is only for some; correct the function or its input: ${first.message}`;
}
