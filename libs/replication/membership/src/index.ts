// Changes of a group's members.
export { withChanged, withMember, withoutMember, withReplaced } from './changes/member-changes';
export {
  hasCaughtUp,
  isInSync,
  isReady,
  keepsQuorum,
  type LeaderView,
  leaderView,
  quorumOf,
} from './changes/leader-view';

// Health of a node's disk and of its replicas.
export { DiskReserve } from './health/disk-reserve';
export { Scrubber } from './health/scrubber';
export { hashRecord, type RecordHash, SetHash } from './health/set-hash';
export { compareDigests, type DigestVerdict } from './health/digest-verdict';
export { awaitRoom, awaitStartingRoom } from './health/await-room';
export { SelfRepair, type SelfRepairOptions, type Standing } from './health/self-repair';
export { type CorruptFolder, corruptFolder, freeBytesOf, notRepaired, reportQuarantine } from './health/quarantine';
