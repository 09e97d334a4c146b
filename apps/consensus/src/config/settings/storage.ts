import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import { countSetting, switchSetting } from '@synod/service-kit';
import * as z from 'zod';
import { DIGEST_PERIOD_US } from '../../leader/state-digests';
import { defaultIf, durationSetting, etcd } from './schemas';

/** Amount of history that automatic compaction keeps, for example `1h30m`. */
const retention = z
  .union([z.number(), z.string()], { error: 'a number, or a duration such as 1h30m, is wanted' })
  .transform(String)
  .refine((text) => /^(\d+|(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+)$/.test(text), {
    error: 'a number, or a duration such as 1h30m, is wanted',
  })
  .describe(
    'history that automatic compaction keeps: hours, a duration such as 1h30m, or a number of revisions; 0 keeps everything; default: as much as the quota allows',
  )
  .optional();

/** Amount of data that a member keeps, and the checks of that data. */
export const STORAGE_SETTINGS = {
  snapshotCount: etcd(
    'snapshotCount',
    defaultIf(
      '0',
      countSetting('log entries to keep for slow members; a member further behind gets a snapshot', {
        min: 1,
        max: 1_000_000_000,
        default: DEFAULT_LOG_LIMITS.tailInstances,
      }),
    ),
  ),
  logSegmentBytes: countSetting('size of a log file in bytes; a few files are kept', {
    min: 1 << 16,
    max: 1 << 30,
    default: DEFAULT_LOG_LIMITS.segmentBytes,
  }),
  quotaBackendBytes: etcd(
    'quotaBackendBytes',
    countSetting('maximum bytes of data in the store; above it puts are rejected; 0: 2 GiB, -1: no quota', {
      min: -1,
      max: 2 ** 50,
      default: 0,
    }),
  ),
  autoCompactionMode: etcd(
    'autoCompactionMode',
    defaultIf(
      '',
      z
        .enum(['periodic', 'revision'], { error: 'periodic or revision' })
        .default('periodic')
        .describe('periodic: keep history by time; revision: keep a number of revisions'),
    ),
  ),
  autoCompactionRetention: etcd('autoCompactionRetention', defaultIf('', retention)),
  diskReserveBytes: countSetting('bytes to keep free on the disk of --data-dir; below it puts are rejected', {
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    // This reserve is for a part of the log, for the pages that a large compaction writes, and for other programs.
    default: 256 * 2 ** 20,
  }),

  stateCheckSeconds: countSetting("seconds between two comparisons of the members' states", {
    min: 1,
    max: 7 * 24 * 3_600,
    default: DIGEST_PERIOD_US / 1_000_000,
  }),
  experimentalCorruptCheckTime: etcd(
    ['corruptCheckTime', 'experimentalCorruptCheckTime'],
    durationSetting('the same as a duration; 0: --state-check-seconds'),
  ),
  initialCorruptCheck: etcd(
    ['initialCorruptCheck', 'experimentalInitialCorruptCheck'],
    switchSetting('before serving clients, compare the keys with those of the other members; end if they differ'),
  ),
  experimentalCompactHashCheckEnabled: etcd(
    'experimentalCompactHashCheckEnabled',
    switchSetting('compare the states at least every --compact-hash-check-time'),
  ),
  compactHashCheckTime: etcd(
    ['compactHashCheckTime', 'experimentalCompactHashCheckTime'],
    durationSetting('time between two comparisons with the feature gate CompactHashCheck; default: 1m'),
  ),
  repairFromPeers: switchSetting('replace a corrupt log or store with data from the other members', {
    default: true,
  }),
};
