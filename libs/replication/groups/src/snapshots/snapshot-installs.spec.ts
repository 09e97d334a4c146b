import type { HostedGroup } from '../hosted-group';
import { SnapshotInstalls } from './snapshot-installs';

it.each([
  ['follower', 7],
  ['candidate', 7],
  ['leader', 1],
])('a %s whose peers may have archives fetches a snapshot at refusal number %i', (role, expected) => {
  const info = jest.fn();
  const [ports, moves] = [{ log: { info } }, { pace: () => undefined }];
  const installs = new SnapshotInstalls('c', ports as never, {} as never, {} as never, moves as never);
  jest.spyOn(installs, 'clearIdleSlot').mockResolvedValue();
  const group = { bootstrap: { group: 'g' }, state: { appliedThrough: 5 }, replica: { role }, isLearner: false };
  let refusals = 0;
  for (; info.mock.calls.length === 0 && refusals < 99; refusals++)
    installs.begin(group as unknown as HostedGroup<unknown>, 'peer:1');
  installs.stop();
  expect(refusals).toBe(expected);
});
