import { board } from '../chapters/tour';
import { emptyScript, RUN_MS_MAX, type Script } from '../model/script';
import { Reader } from '../testing/reader';
import { vandalize } from '../testing/vandal';
import { Player } from './player';

it.each(['majority', 'plain-commit', 'map-reduce', 'free'] as const)(
  'random faults in the chapter %s break no invariant, and a new player replays them exactly',
  async (chapter) => {
    const { script, frame } = await vandalize(chapter, 1, 30);
    expect(frame.violation).toBeUndefined();
    expect(await new Player().seek({ script, toMs: frame.atMs })).toEqual(frame);
  },
);

it('going back in time shows the frame that was shown then', async () => {
  const reader = await Reader.open('majority');
  await reader.give('write', 'n1');
  const then = reader.frame;
  await reader.wait(500);
  await reader.wait(-500);
  expect(reader.frame).toEqual(then);
});

it('a command in the past replaces the future', async () => {
  const reader = await Reader.open('majority');
  await reader.wait(100);
  await reader.give('crash', 'n1');
  await reader.wait(-60);
  await reader.give('write', 'n1');
  await reader.wait(1_000);
  expect(reader.count('crash')).toBe(0);
  expect(board(reader.frame.scene, 'requests')?.requests).toEqual([{ name: 'A', outcome: 'yes' }]);
});

it('commands that are not on offer change nothing', async () => {
  const commands = [
    { verb: 'restart', target: 'n1' },
    { verb: 'crash', target: 'n9' },
    { verb: 'cut', target: 'n1~n1' },
    { verb: 'heal', target: 'n1~n2' },
    { verb: 'lose', target: '99' },
    { verb: 'submit' },
    { verb: 'write' },
  ] as const;
  const script: Script = {
    ...emptyScript('majority'),
    actions: commands.map((command, index) => ({ ...command, atMs: 10 * index })),
  };
  const [frame, untouched] = [
    await new Player().seek({ script, toMs: 500 }),
    await new Player().seek({ script: emptyScript('majority'), toMs: 500 }),
  ];
  expect([frame.scene, frame.notes]).toEqual([untouched.scene, untouched.notes]);
});

it('runs without any messages differ in their digests', async () => {
  expect((await Reader.open('ring', 1)).frame.digest).not.toBe((await Reader.open('ring', 2)).frame.digest);
});

it('a run ends at its time limit', async () => {
  const frame = await new Player().seek({ script: emptyScript('ring'), toMs: 2 * RUN_MS_MAX });
  expect([frame.atMs, frame.paused]).toEqual([RUN_MS_MAX, true]);
});

describe('a message in flight', () => {
  /** Drops, delays or duplicates one of the leader's four Accept messages. Returns how many Accepts arrive within `withinMs`. */
  async function arrivals(verb: 'lose' | 'delay' | 'repeat', withinMs: number): Promise<number> {
    const reader = await Reader.open('majority');
    await reader.give('write', 'n1');
    await reader.give(verb, (await reader.sees('accept'))[0]);
    await reader.wait(withinMs);
    return reader.count('accept');
  }

  it('never arrives once it is lost', async () => expect(await arrivals('lose', 2_000)).toBe(3));

  it('arrives late once it is delayed', async () => {
    expect([await arrivals('delay', 400), await arrivals('delay', 2_000)]).toEqual([3, 4]);
  });

  it('arrives twice once it is repeated', async () => expect(await arrivals('repeat', 2_000)).toBe(5));

  it('is lost if its link is cut', async () => {
    const reader = await Reader.open('plain-commit');
    await reader.takeSteps(1);
    await reader.give('cut', 'coordinator-1~storage-2');
    await reader.wait(500);
    expect(reader.count('plain-yes')).toBe(2);
  });

  it('breaks its connection if it is lost from an ordered stream', async () => {
    const reader = await Reader.open('map-reduce');
    await reader.give('submit');
    await reader.give('lose', (await reader.sees('assign-map'))[0]);
    await reader.wait(8_000);
    expect([reader.count('register'), reader.count('job-done')]).toEqual([1, 1]);
  });
});
