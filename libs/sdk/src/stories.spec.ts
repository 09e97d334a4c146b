import { messageCodec, type traceV1 } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import type { Stories } from './api/stories';
import type { Calls } from './calls';
import { openStories } from './stories';

const ANSWER = messageCodec('synod.trace.v1.GetStoryResponse');

/** Returns stories whose cluster answers with the steps of the present moment. */
function storiesWith(
  time: ManualTime,
  stepsAt: (elapsedUs: number) => NonNullable<traceV1.GetStoryResponse['steps']>,
  timeoutUs = Infinity,
): Stories {
  const startUs = time.monotonicUs();
  const read = () => Promise.resolve(ANSWER.decode(ANSWER.encode({ steps: stepsAt(time.monotonicUs() - startUs) })));
  const calls = { begin: () => ({ deadlineUs: startUs + timeoutUs }) } as unknown as Calls;
  return openStories({ clock: time, timers: time }, { read }, calls);
}

it.each([
  ['ends soon is waited for', 400_000, Infinity, false],
  ['runs for long is shown as running', 2_000_000, Infinity, true],
  ['would outlast the deadline of the call is shown as running', 1_000_000, 500_000, true],
])('a step that %s', async (_, endUs, timeoutUs, running) => {
  const time = new ManualTime();
  const stories = storiesWith(time, (elapsedUs) => [{ running: elapsedUs < endUs }], timeoutUs);
  expect((await time.until(stories.story('a'))).steps).toMatchObject([{ running }]);
});

it('only a step that has failed has the field failure', async () => {
  const { steps } = await storiesWith(new ManualTime(), () => [{}, { failure: 'nack' }]).story('a');
  expect(steps.map((step) => ('failure' in step ? step.failure : 'none'))).toEqual(['none', 'nack']);
});

it('an empty trace id is refused before any work', async () => {
  const work = jest.fn();
  const stories = storiesWith(new ManualTime(), () => []);
  await expect(stories.trace('', work)).rejects.toMatchObject({ kind: 'invalid-argument' });
  await expect(stories.story('')).rejects.toMatchObject({ kind: 'invalid-argument' });
  expect(work).not.toHaveBeenCalled();
});
