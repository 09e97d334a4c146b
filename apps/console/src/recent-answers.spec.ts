import { SynodError } from '@synod/runtime';
import { RecentAnswers } from './recent-answers';

it.each([
  ['unavailable', 2],
  ['outcome-unknown', 1],
] as const)('a request that is sent again after the failure %s runs %i times in all', async (kind, count) => {
  const answers = new RecentAnswers();
  const change = jest.fn(() => Promise.reject(new SynodError(kind, 'failed')));
  await expect(answers.once('a', change)).rejects.toMatchObject({ kind });
  await expect(answers.once('a', change)).rejects.toMatchObject({ kind });
  expect(change).toHaveBeenCalledTimes(count);
});

it('copies of a request share one change, and another request has its own', async () => {
  const answers = new RecentAnswers();
  let count = 0;
  const change = async () => ({ number: ++count });
  const results = await Promise.all(['a', 'a', 'b'].map((request) => answers.once(request, change)));
  expect(results).toEqual([{ number: 1 }, { number: 1 }, { number: 2 }]);
});
