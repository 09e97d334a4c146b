import { DEFAULT_SETTINGS, type JobLimits, type Place } from '@synod/engine';
import { ManualTime } from '@synod/metadata/testing';
import type { TaskOrder } from './assignment';
import { limitsOf, MB } from './limits';
import { type Probes, Supervisor } from './supervisor';

const PLACE: Place = { id: 'a:0', stage: 'map', document: 'a', offset: 0, preview: 'text' };
const ORDER = { kind: 'map', program: { kind: 'user' }, settings: DEFAULT_SETTINGS } as TaskOrder;
const never = (): Promise<never> => new Promise(() => undefined);
const failure = (kind: string, text: string) => ({
  kind: 'failed',
  failure: { kind, message: expect.stringContaining(text) as string },
});

function supervised(limits: JobLimits, probes: Partial<Probes>, mode?: 'careful', order = ORDER) {
  const time = new ManualTime();
  const clock = { pausedUs: 0, wallMs: () => 0, monotonicUs: (): number => time.monotonicUs() + clock.pausedUs };
  const healthy = {
    memoryBytes: async () => MB,
    diskBytes: async () => 0,
    source: async () => null,
    place: () => undefined,
  };
  const supervisor = new Supervisor(
    { clock, timers: time },
    { order, careful: mode === 'careful' },
    limitsOf(limits, { heapMb: 512, noProgressMs: 3_000 }),
    { ...healthy, ...probes },
  );
  const watching = supervisor.watch();
  return { supervisor, time, clock, verdict: () => time.until(watching) };
}

describe('a supervisor', () => {
  it('lets slow records pass until the task is too old, even across a pause of the machine', async () => {
    const { supervisor, time, clock, verdict } = supervised(
      { recordSeconds: 1, taskSeconds: 5 },
      { source: async () => 'job.ts:1:1' },
    );
    clock.pausedUs = 3_600e6;
    for (let record = 0; record < 4; record++) {
      await time.advance(1e6);
      supervisor.progressed();
    }
    expect(await verdict()).toEqual(failure('user', 'limits.taskSeconds'));
    expect(time.monotonicUs()).toBeGreaterThan(4e6);
  });

  it('blames the machine if the engine waits, however short the limit for records is', async () => {
    expect(await supervised({ recordSeconds: 0.1 }, {}).verdict()).toEqual(failure('machine', '3 s outside user code'));
  });

  it('suspects user code of a blocked system call, until careful mode shows that no record is open', async () => {
    expect(await supervised({}, { source: never }).verdict()).toEqual(failure('user', 'no progress'));
    expect(await supervised({}, { source: never }, 'careful').verdict()).toEqual(failure('machine', 'no progress'));
  });

  it('blames the machine for an uncaught error of a built-in program only if the error is a fault', () => {
    const { supervisor } = supervised({}, {}, undefined, { ...ORDER, program: { kind: 'built-in', name: 'sort' } });
    const words = { kind: 'uncaught', cause: 'no', source: undefined } as const;
    expect(supervisor.judgeLastWords({ ...words, isFault: true })).toEqual(failure('machine', 'no'));
    expect(supervisor.judgeLastWords({ ...words, isFault: false })).toEqual(failure('user', 'in Synod: no'));
  });

  it('blames the machine for a frozen executor, although a record is open', async () => {
    const { verdict } = supervised({}, { memoryBytes: never, place: () => PLACE }, 'careful');
    expect(await verdict()).toEqual(failure('machine', 'frozen'));
  });

  it('blames no record for excess memory while records go by', async () => {
    let id = 0;
    const probes = { memoryBytes: async () => 101 * MB, place: () => ({ ...PLACE, id: String(id++) }) };
    expect(await supervised({ memoryMb: 100 }, probes, 'careful').verdict()).toEqual(
      failure('user', 'limits.memoryMb'),
    );
  });

  it('blames the record that took the memory while the watchdog was slow to answer', async () => {
    let open: Place | undefined;
    const memoryBytes = async () => {
      open = PLACE;
      return 101 * MB;
    };
    const { verdict } = supervised({ memoryMb: 100 }, { memoryBytes, place: () => open }, 'careful');
    expect(await verdict()).toMatchObject({ failure: { kind: 'user', place: PLACE } });
  });

  it('rejects a finished map whose output exceeds the disk limit', () => {
    const { supervisor } = supervised({ diskMb: 1 }, {});
    const run = { offsets: [0, MB + 1], digest: '' };
    expect(supervisor.judgeReport({ kind: 'finished', counters: {}, skipped: [], run })).toEqual(
      failure('user', 'limits.diskMb'),
    );
  });
});
