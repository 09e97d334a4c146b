import { LOG_LIMITS, TaskLogs } from './task-logs';

const { attemptBytes, jobBytes, totalBytes } = LOG_LIMITS;

describe('task logs', () => {
  it.each([7, 5_000, 1e6])('keep the last whole lines of an attempt that prints %i characters at a time', (step) => {
    const logs = new TaskLogs();
    const all = Array.from({ length: 15_000 }, (_, at) => `line ${at}\n`).join('');
    for (let at = 0; at < all.length; at += step) logs.append('job', 'a', all.slice(at, at + step));
    const droppedBytes = all.indexOf('\n', all.length - attemptBytes) + 1;
    expect(logs.read('job')).toEqual([{ attempt: 'a', text: all.slice(droppedBytes), droppedBytes }]);
  });

  it('drop the oldest attempts of a noisy job, and the oldest jobs only when the worker is full', () => {
    const logs = new TaskLogs();
    const flood = (job: string): void => {
      for (let at = 0; at < jobBytes / attemptBytes + 2; at++) logs.append(job, `a${at}`, 'x'.repeat(attemptBytes));
    };
    logs.append('quiet', 'a', 'hello\n');
    flood('noisy');
    expect(logs.read('noisy')[0]).toMatchObject({ attempt: 'a2', droppedBytes: 2 * attemptBytes });
    expect(logs.read('quiet')).toEqual([{ attempt: 'a', text: 'hello\n', droppedBytes: 0 }]);
    for (let job = 1; job < totalBytes / jobBytes; job++) flood(`noisy${job}`);
    expect(logs.read('quiet')).toEqual([]);
    expect(logs.read('noisy')).toHaveLength(jobBytes / attemptBytes);
  });
});
