import type { NodeId } from '@synod/groups';
import { type Clock, type Log, SynodError } from '@synod/runtime';
import type { HistoryHash } from '../snapshot/snapshot-hash';
import type { Revision } from '../state/requests';

export type PeerHash = Pick<HistoryHash, 'hash' | 'compacted'>;

/** Sources of the hashes that `checkInitialState` compares. */
export interface MemberHashes {
  /** Names of the other members. */
  readonly peers: readonly NodeId[];
  /** Hashes this member's keys and their history. */
  own(): Promise<HistoryHash>;
  /**
   * Fetches another member's hash of its keys and their history up to `revision`.
   * @throws {SynodError} if that member does not answer, or does not have the revision
   */
  ofPeer(peer: NodeId, revision: Revision, timeoutUs: number): Promise<PeerHash>;
}

/** Base timeout for fetching a peer's hash. The full timeout adds twice the time that this member needed to compute its own hash. */
const ANSWER_US = 3_000_000;

/**
 * Runs the startup corruption check (`--initial-corrupt-check`), which compares this member's key-value hash with those of its peers. Skips
 * peers that cannot supply a comparable hash, so that members can start one at a time.
 *
 * Source: etcd, `CheckInitialHashKV`. Unlike in etcd, agreement with a majority is enough, so one corrupt member cannot block the others.
 * @throws {SynodError} `corrupt` if a peer disagrees and no majority confirms the local hash
 */
export async function checkInitialState(
  hashes: MemberHashes,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Promise<void> {
  const { peers } = hashes;
  if (peers.length === 0) return;
  const startUs = clock.monotonicUs();
  const own = await hashes.own();
  const timeoutUs = ANSWER_US + 2 * (clock.monotonicUs() - startUs);

  const compare = async (peer: NodeId): Promise<'equal' | 'different' | 'skipped'> => {
    let reason: string;
    try {
      const { hash, compacted } = await hashes.ofPeer(peer, own.revision, timeoutUs);
      if (compacted === own.compacted) return hash === own.hash ? 'equal' : 'different';
      reason = 'its history is compacted at another revision';
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      reason = error.message;
    }
    log.warn('the initial corruption check skips a member', { member: peer, reason });
    return 'skipped';
  };
  const results = await Promise.all(peers.map(compare));
  const equal = peers.filter((_, index) => results[index] === 'equal');
  const different = peers.filter((_, index) => results[index] === 'different');

  if (different.length > 0) {
    const difference = `the keys of this member differ from those of ${different.join(', ')} at revision ${own.revision}`;
    const hasMajority = equal.length + 1 > (peers.length + 1) / 2;
    if (!hasMajority) {
      const advice = 'if the other members agree ("etcdctl endpoint hashkv"), start this one with an empty data folder';
      throw new SynodError('corrupt', `the initial corruption check failed: ${difference}; ${advice}`);
    }
    log.warn(`${difference}; a majority agrees with this member`);
  }
  log.info('the initial corruption check passed', { revision: own.revision, equal: equal.join() });
}
