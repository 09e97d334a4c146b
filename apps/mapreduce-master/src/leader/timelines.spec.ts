import { Timelines } from './timelines';

const attemptOf = (job: string, index: number): string => `${job}-m${index}.1.${index}`;

describe('time lines', () => {
  it('record how each attempt ended, also after a worker has reconnected', () => {
    const timelines = new Timelines();
    for (let index = 0; index < 4; index++) timelines.assigned('j', attemptOf('j', index), 'w', 0);
    timelines.reported({ attempt: attemptOf('j', 0), kind: 'user-error' }, 1);
    timelines.sweep((attempt) => (attempt === attemptOf('j', 3) ? 'running' : 'lost'), 2);
    for (const atMs of [3, 4]) timelines.reported({ attempt: attemptOf('j', 2), kind: 'finished' }, atMs);
    const ends = timelines.of('j').map(({ outcome, endedMs }) => `${outcome} ${endedMs}`);
    expect(ends).toEqual(['failed 1', 'lost 2', 'finished 3', 'running undefined']);
  });

  it('keep the newest attempts of the newest jobs', () => {
    const timelines = new Timelines();
    const jobs = Array.from({ length: 12 }, (_, index) => `j${index}`);
    for (const job of jobs)
      for (let index = 0; index < 2_100; index++) timelines.assigned(job, attemptOf(job, index), 'w', index);
    expect(jobs.map((job) => timelines.of(job).length)).toEqual([0, 0, ...Array<number>(10).fill(2_000)]);
    expect(timelines.of('j11')[0]?.startedMs).toBe(100);
  });
});
