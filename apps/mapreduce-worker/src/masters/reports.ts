import type { BadRecord, Failure, Finished } from '@synod/engine';
import type { AttemptId } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import type { AttemptEnd } from '../pool/assignment';

const FAILURE_FIELDS = { user: 'userError', input: 'inputError', path: 'pathError', machine: 'machineFault' } as const;

/** Converts the outcome of an attempt into the report for the master. */
export function reportOf(attempt: AttemptId, end: AttemptEnd): mapreduceV1.AttemptReport {
  switch (end.kind) {
    case 'finished':
      return { attempt, finished: resultOf(end) };
    case 'failed':
      return { attempt, [FAILURE_FIELDS[end.failure.kind]]: failureOf(end.failure) };
    case 'fetch-failed':
      return { attempt, fetchFailed: { reason: end.reason, sources: [...end.sources] } };
    case 'stopped':
      return { attempt, stopped: true };
  }
}

function resultOf({ counters, skipped, leftAlone = [], run }: Finished): mapreduceV1.AttemptResult {
  const { offsets = [], digest = '' } = run ?? {};
  const outputBytes = offsets.slice(1).map((end, partition) => end - (offsets[partition] as number));
  return {
    counters,
    outputBytes,
    digest,
    skippedCount: skipped.length,
    skipped: [...skipped, ...leftAlone].map(recordOf),
  };
}

function failureOf({ message, place, source }: Failure): mapreduceV1.AttemptFailure {
  return { reason: message, record: place === undefined ? null : recordOf({ message, place, source }) };
}

function recordOf({ message, place, source = '' }: Omit<BadRecord, 'kind'>): mapreduceV1.BadRecord {
  return { ...place, message, source };
}
