import { type Abort, afterAbort, type NextAttempt, type Progress } from './after-abort';

const [read, scanned, counter] = ['a', 'm', 'x'].map((key) => Buffer.from(key)) as [Buffer, Buffer, Buffer];

function refused(key: Buffer | undefined, by?: number): Abort {
  const ranges = [{ start: Buffer.from('k'), end: Buffer.from('n'), readTs: 1n }];
  const writes = [{ key: counter, value: undefined, ...(by !== undefined && { by }) }];
  return { kind: 'refused', key, footprint: { reads: [{ key: read, version: 1n }], ranges, writes } };
}

const outdated = (expiredKeyCount: number): Abort => ({ kind: 'outdated', expiredKeyCount });

it.each<[string, Partial<Progress>, Abort, Partial<NextAttempt>]>([
  [
    'queues at once after its first conflict',
    {},
    refused(read),
    { action: 'run-again', runs: 1, pauses: false, queuesAt: read },
  ],
  ['also pauses after a later conflict', { attempt: 2 }, refused(read), { pauses: true, queuesAt: read }],
  ['only pauses if no key is the cause', {}, refused(undefined), { pauses: true, queuesAt: undefined }],
  ['runs a hundredth time', { runs: 98 }, refused(read), { action: 'run-again' }],
  ['gives up after a hundred runs', { runs: 99 }, refused(read), { action: 'give-up' }],
  ["gives up at its caller's limit", { runsMax: 1 }, refused(read), { action: 'give-up' }],
  [
    'commits an increment again without a run',
    { runsMax: 1 },
    refused(counter, 1),
    { action: 'commit-again', runs: 0 },
  ],
  ['with an increment runs again if a read has changed', {}, refused(read, 1), { action: 'run-again' }],
  ['with an increment runs again if a range has changed', {}, refused(scanned, 1), { action: 'run-again' }],
  ['does not count a run that removes expired keys', { runs: 99 }, outdated(1), { action: 'run-again', runs: 99 }],
  ["counts that run against its caller's limit", { runsMax: 1 }, outdated(1), { action: 'give-up' }],
  ['counts a run that has met a new index', {}, outdated(0), { action: 'run-again', runs: 1 }],
])('a transaction %s', (_, progress, abort, next) => {
  expect(afterAbort({ attempt: 1, runs: 0, runsMax: undefined, ...progress }, abort)).toMatchObject(next);
});
