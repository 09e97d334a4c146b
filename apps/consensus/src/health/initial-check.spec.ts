import { ManualTime } from '@synod/metadata/testing';
import { silentLog, SynodError } from '@synod/runtime';
import { checkInitialState, type PeerHash } from './initial-check';

const EQUAL: PeerHash = { hash: 1, compacted: 5n };
const DIFFERENT: PeerHash = { hash: 2, compacted: 5n };
const COMPACTED_LATER: PeerHash = { hash: 2, compacted: 6n };
const DOWN = new SynodError('unavailable', 'connection refused');

/** Runs the startup corruption check against fake peers that return `answers`. */
function check(answers: Record<string, PeerHash | SynodError>): Promise<void> {
  return checkInitialState(
    {
      peers: Object.keys(answers),
      own: () => Promise.resolve({ ...EQUAL, revision: 9n, hashRevision: 9n }),
      ofPeer: (peer) => {
        const answer = answers[peer] ?? DOWN;
        return answer instanceof SynodError ? Promise.reject(answer) : Promise.resolve(answer);
      },
    },
    { clock: new ManualTime(), log: silentLog },
  );
}

describe('the initial corruption check', () => {
  it.each([
    ['all members agree', { n2: EQUAL, n3: EQUAL }],
    ['no other member answers', { n2: DOWN, n3: DOWN }],
    ['the other members have compacted more history', { n2: COMPACTED_LATER, n3: COMPACTED_LATER }],
    ['a majority agrees with this member', { n2: EQUAL, n3: DIFFERENT }],
  ])('passes if %s', async (_, answers) => {
    await expect(check(answers)).resolves.toBeUndefined();
  });

  it.each([
    ['all other members differ', { n2: DIFFERENT, n3: DIFFERENT }, 'n2, n3'],
    ['the only member that answers differs', { n2: DOWN, n3: DIFFERENT }, 'n3'],
    ['only half of the members agree', { n2: EQUAL, n3: DIFFERENT, n4: DOWN }, 'n3'],
  ])('fails if %s', async (_, answers, names) => {
    await expect(check(answers)).rejects.toThrow(`differ from those of ${names} at revision 9`);
  });
});
