import { ManualTime } from '@synod/metadata/testing';
import { silentLog, SynodError } from '@synod/runtime';
import { SelfRepair } from './self-repair';

const MINUTE_US = 60_000_000;

function aCorruptNode(obstacle: SynodError) {
  const time = new ManualTime();
  const node = { obstacle: obstacle as SynodError | undefined, restarts: 0 };
  const repair = new SelfRepair({
    checkRepairable: () => (node.obstacle === undefined ? Promise.resolve() : Promise.reject(node.obstacle)),
    record: () => Promise.resolve(),
    restart: () => void node.restarts++,
    ports: { timers: time, log: silentLog },
  });
  repair.membership = { canBeSpared: true, position: 0 };
  void repair.handleCorruption(new SynodError('corrupt', 'bad block'));
  return { time, node };
}

it.each([
  ['no-space', 1],
  ['failed-precondition', 0],
] as const)(
  'a node whose repair fails with %s restarts %d times after the obstacle is gone',
  async (kind, restarts) => {
    const { time, node } = aCorruptNode(new SynodError(kind, 'obstacle'));
    await time.advance(MINUTE_US);
    expect(node.restarts).toBe(0);
    node.obstacle = undefined;
    await time.advance(MINUTE_US);
    expect(node.restarts).toBe(restarts);
  },
);
