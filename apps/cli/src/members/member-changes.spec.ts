import { freePorts } from '@synod/harness';
import type { EtcdCoordination } from '@synod/metadata';
import type { Target } from '../session';
import { MemberChanges } from './member-changes';

/** Replaces a member that accepts no connection, and whose registration lasts for some time. */
async function replaceSilent(registeredMs: number): Promise<{ end: string; writes: number }> {
  const [port] = await freePorts(1);
  let nowMs = 0;
  const member = { ID: '1', name: 'n1', isLearner: false, peerURLs: ['http://old:2380'] };
  const read = async () => ({
    members: [{ ...member, clientURLs: nowMs < registeredMs ? [`http://127.0.0.1:${port}`] : [] }],
  });
  const write = jest.fn().mockResolvedValue({});
  const changes = new MemberChanges(
    { read, write } as unknown as EtcdCoordination,
    {} as Target,
    async (ms) => void (nowMs += ms),
  );
  const end = await changes.replace('n1', 'new:2380', undefined).then(() => 'replaced', String);
  return { end, writes: write.mock.calls.length };
}

it('a member that is out of reach, but stays registered, is not replaced', async () => {
  expect(await replaceSilent(Infinity)).toEqual({
    end: expect.stringContaining('still hear from it') as string,
    writes: 0,
  });
});

it('a crashed member is replaced once its registration has ended', async () => {
  expect(await replaceSilent(12_000)).toEqual({ end: 'replaced', writes: 1 });
});
