import { silentLog } from '../telemetry/log';
import { SteppedTime } from '../testing/stepped-time';
import { Scheduler } from './scheduler';
import { exceedsShare, type Task } from './task';

function aNode() {
  const time = new SteppedTime();
  const log = { ...silentLog, warn: jest.fn(), info: jest.fn() };
  const scheduler = new Scheduler({ ...time.ports, log });
  const events: string[] = [];
  /** The first letter of a name is the request's connection. */
  const taskOf = (name: string, given: Partial<Task>): Task => ({
    lane: 'long',
    bytes: 0,
    flow: name[0],
    patienceUs: 1e6,
    isAbandoned: () => false,
    ...given,
  });
  const admit = (name: string, given: Partial<Task>) => {
    const task = taskOf(name, given);
    scheduler.admit(task, { start: () => events.push(name), refuse: ({ kind }) => events.push(`${name} ${kind}`) });
    return () => scheduler.finish(task);
  };
  const work = (name: string, costUs: number, given: Partial<Task> = {}) => {
    const run = () => {
      time.nowUs += costUs;
      events.push(name);
    };
    const slice = scheduler.slice(taskOf(name, given));
    if (slice === undefined) run();
    else slice.then(run, ({ kind }) => events.push(`${name} ${kind}`));
  };
  const turn = () => time.turn().then(() => events.splice(0));
  return { time, log, scheduler, events, admit, work, turn };
}

const FULL_WINDOW = { lane: 'write', bytes: 4 << 20 } as const;

it('long work gets 4 ms of each turn, and connections take turns', async () => {
  const { work, turn } = aNode();
  for (const name of ['a1', 'a2', 'a3', 'a4', 'b1']) work(name, 2_000);
  expect([await turn(), await turn(), await turn()]).toEqual([['a1'], ['b1', 'a2'], ['a3', 'a4']]);
});

it('a request is charged its slices, also after a pause and a read of the disk, and none of its waits', async () => {
  const { scheduler, time, work, turn } = aNode();
  const scan: Task = { lane: 'long', bytes: 0, flow: 's', patienceUs: 1e6, isAbandoned: () => false };
  let endRead!: () => void;
  const charged = (async () => {
    await scheduler.slice(scan);
    time.nowUs += 1;
    await scheduler.pause();
    time.nowUs += 20;
    await scheduler.awaitDisk(new Promise((end) => (endRead = end)));
    time.nowUs += 300;
    return scheduler.slicedUsOf(scan, time.nowUs);
  })();
  for (let count = 0; count < 8; count++) {
    work('other', 5_000);
    await turn();
    if (count === 4) endRead();
  }
  expect(await charged).toBe(321);
});

it('no further long work begins while four range reads wait for the disk', async () => {
  const { scheduler, work, turn } = aNode();
  const ends: (() => void)[] = [];
  const waits = [1, 2, 3, 4].map(() => scheduler.awaitDisk(new Promise((end) => ends.push(end))));
  work('page', 1);
  work('get', 1, { lane: 'read' });
  expect([await turn(), await turn()]).toEqual([['get'], []]);
  ends[0]?.();
  await waits[0];
  expect(await turn()).toEqual(['page']);
});

it('reads run at once until their time is spent, then before long work, and never starve it', async () => {
  const { work, turn, events } = aNode();
  work('page', 1_000);
  for (const name of ['a1', 'a2', 'a3', 'a4']) work(name, 8_000, { lane: 'read' });
  expect(events.splice(0)).toEqual(['a1']);
  expect([await turn(), await turn(), await turn()]).toEqual([['a2'], ['a3', 'page'], ['a4']]);
});

it('work whose caller has left is dropped before its start and between its slices', async () => {
  const { admit, work, turn, scheduler } = aNode();
  const left = { isAbandoned: () => true };
  const finish = admit('a1', FULL_WINDOW);
  admit('a2', { ...FULL_WINDOW, ...left });
  finish();
  work('b1', 0, left);
  expect([...(await turn()), ...(await turn())]).toEqual(['a1', 'a2 unavailable', 'b1 unavailable']);
  expect(scheduler.abandoned).toBe(2);
});

it('a standing queue refuses new requests of its own connection at once, and its old ones at their turn', async () => {
  const { admit, turn, time, events } = aNode();
  const finish = admit('a1', FULL_WINDOW);
  admit('a2', FULL_WINDOW);
  time.nowUs = 1_100_000;
  admit('a3', FULL_WINDOW);
  admit('b1', FULL_WINDOW);
  expect(events.splice(0)).toEqual(['a1', 'a3 overloaded']);
  finish();
  expect(await turn()).toEqual(['a2 overloaded', 'b1']);
});

it('the waiting requests are bounded in bytes, with room left for other connections', () => {
  const { admit, scheduler } = aNode();
  for (let count = 0; count < 100; count++) admit('a', FULL_WINDOW);
  expect(scheduler.waitingIn('write')).toBe(8);
  for (let flow = 0; flow < 100; flow++) admit('b', { ...FULL_WINDOW, flow });
  expect(scheduler.waitingIn('write')).toBe(16);
});

it.each([
  [false, 4],
  [true, 2],
])('if running writes outlast their callers (%s), %i MiB of the waiting ones start', async (isLate, count) => {
  const { admit, turn } = aNode();
  const finish = admit('a', { ...FULL_WINDOW, isAbandoned: () => isLate });
  for (let index = 0; index < 8; index++) admit('b', { lane: 'write', bytes: 1 << 20 });
  finish();
  expect(await turn()).toHaveLength(1 + count);
});

it('a full limit still admits a light connection, up to its double', () => {
  expect([exceedsShare(1_024, 1_024, 4), exceedsShare(1_024, 1_024, 3), exceedsShare(1_024, 2_048, 0)]).toEqual([
    true,
    false,
    true,
  ]);
});

it('an overload causes two log lines, which name its main cause', async () => {
  const { scheduler, time, log } = aNode();
  scheduler.shedding.note('Storage/get', 'victim:1');
  for (let count = 0; count < 100; count++) {
    scheduler.shedding.note('Storage/list', 'cause:1');
    await time.pass(100_000);
  }
  const cause = { request: 'Storage/list', client: 'cause:1' };
  expect(log.info).not.toHaveBeenCalled();
  await time.pass(5_000_000);
  expect(log.warn.mock.calls).toEqual([['overloaded: shedding requests', cause]]);
  expect(log.info.mock.calls).toEqual([['the overload has ended', { ...cause, refused: 101, durationMs: 9_900 }]]);
  expect(scheduler.shedding.isOverloaded).toBe(false);
});

it.each([
  { refused: 1, gapUs: 0, isOverloaded: false },
  { refused: 99, gapUs: 50_000, isOverloaded: false },
  { refused: 100, gapUs: 0, isOverloaded: true },
  { refused: 3, gapUs: 2_500_000, isOverloaded: true },
  { refused: 100, gapUs: 6_000_000, isOverloaded: false },
])('$refused refusals, $gapUs µs apart, are an overload: $isOverloaded', async ({ refused, gapUs, isOverloaded }) => {
  const { scheduler, time } = aNode();
  for (let count = 0; count < refused; count++) {
    await time.pass(gapUs);
    scheduler.shedding.note('KV/Range', 'client:1');
  }
  await time.pass(4_000_000);
  expect(scheduler.shedding.isOverloaded).toBe(isOverloaded);
  expect(scheduler.shedding.totals.get('KV/Range')).toBe(refused);
});
