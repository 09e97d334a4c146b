import { type Command, Option } from 'commander';
import {
  cutRulesOf,
  readStoreState,
  SLOW_QUERY_MS_DEFAULT,
  type SplitLimits,
  splitLimitsOf,
  type StoreSettings,
} from '@synod/metadata';
import { table } from '../format';
import { withClient } from '../session';
import { durationText, parseCount, parseDuration, parseSize, sizeText } from '../units';
import { warn } from '../warning';
import { ADMIN, order, show, viewCommand, type ViewOptions } from './admin-api';

interface SettingsOptions extends ViewOptions {
  readonly replicas?: string;
  readonly grace?: number;
  readonly retention?: number;
  readonly moveRate?: number;
  readonly leaderZone?: string | false;
  readonly splitSize?: number;
  readonly splitLoad?: number;
  readonly slowQuery?: number;
}

export const MEANINGS = {
  replicas: 'copies of each shard',
  grace: 'time before the replicas of a stopped node are rebuilt',
  retention: 'time for which overwritten values stay readable',
  moveRate: 'bytes per second that one node receives for its new replicas',
  leaderZone: 'zone whose nodes lead while they run',
  splitSize: 'size above which a shard is due to split',
  splitLoad: 'operations a second above which a shard is due to split',
  slowQuery: 'time from which a query is logged as slow',
};

const HELP = `
A change needs no restart. The grace time starts again when the consensus members elect a leader,
and stands still while most storage nodes are down.

With more nodes than replicas, the default split size depends on the size of all shards, divided by
the number of nodes:
  up to 1.5 GiB  512 MiB
  up to 3 GiB    1 GiB
  up to 6 GiB    2 GiB
  more           4 GiB

Otherwise it is 4 GiB. With the default, a split may be delayed until its shard has 16 GiB; at the
default move rate, such a replica takes about nine minutes to copy. A size or load that you set
holds at once, for any number of nodes.

Examples:
  synod settings
  synod settings --retention 1h --slow-query 250ms`;

export function settingsCommand(): Command {
  return viewCommand('settings', 'Show or change the settings of the store.')
    .addOption(new Option('--replicas <count>', MEANINGS.replicas).choices(['1', '3', '5', '7']))
    .option('--grace <duration>', `${MEANINGS.grace}, such as 10m`, parseDuration)
    .option('--retention <duration>', `${MEANINGS.retention}, such as 90s`, parseDuration)
    .option('--move-rate <size>', `${MEANINGS.moveRate}, such as 32MiB`, parseSize)
    .option('--leader-zone <zone>', MEANINGS.leaderZone)
    .option('--no-leader-zone', 'spread the leaders over all zones')
    .option('--split-size <size>', `${MEANINGS.splitSize}, such as 512MiB`, parseSize)
    .option('--split-load <count>', `${MEANINGS.splitLoad}, such as 10000`, parseCount)
    .option('--slow-query <duration>', `${MEANINGS.slowQuery}, such as 250ms`, parseDuration)
    .addHelpText('after', HELP)
    .action((options: SettingsOptions) => settings(options));
}

async function settings(options: SettingsOptions): Promise<void> {
  const { replicas, grace, retention, moveRate, leaderZone, splitSize, splitLoad, slowQuery } = options;
  const changes = {
    ...(replicas !== undefined && { replicas: Number(replicas) }),
    ...(grace !== undefined && { graceMs: grace }),
    ...(retention !== undefined && { retentionMs: retention }),
    ...(moveRate !== undefined && { moveBytesPerSecond: moveRate }),
    ...(leaderZone !== undefined && { leaderZone: leaderZone || '' }),
    ...(splitSize !== undefined && { splitBytes: splitSize }),
    ...(splitLoad !== undefined && { splitLoad }),
    ...(slowQuery !== undefined && { slowQueryMs: slowQuery }),
  };
  const store = await withClient(options, async ({ etcd: coordination }) => {
    if (Object.keys(changes).length > 0) await order(coordination, ADMIN.ChangeSettings, changes);
    return readStoreState(coordination);
  });
  if (leaderZone) warnIfNoMemberIn(store, leaderZone);
  const limits = { ...splitLimitsOf(store), slowQueryMs: store.settings.slowQueryMs ?? SLOW_QUERY_MS_DEFAULT };
  show(options, { ...store.settings, ...limits }, settingsText(store.settings, limits));
}

function warnIfNoMemberIn({ registrations }: Awaited<ReturnType<typeof readStoreState>>, wanted: string): void {
  if (!registrations.some(({ service, zone }) => service === 'consensus' && zone === wanted))
    warn('distant-oracle', `no consensus member runs with --zone ${wanted}, so timestamps may come from another zone`);
}

function settingsText(stored: StoreSettings, limits: SplitLimits): string {
  const { splitBytes, splitLoad } = limits;
  const { replicas, graceMs, retentionMs, moveBytesPerSecond, leaderZone = '-' } = stored;
  const { wholeBytes } = cutRulesOf(stored, limits, 0);
  const exception = wholeBytes > splitBytes ? `; ${sizeText(wholeBytes)} for one collection` : '';
  const origin = stored.splitBytes === undefined ? ` (default for these nodes and their data${exception})` : '';
  return table([
    ['--replicas', String(replicas), MEANINGS.replicas],
    ['--grace', durationText(graceMs), MEANINGS.grace],
    ['--retention', durationText(retentionMs), MEANINGS.retention],
    ['--move-rate', sizeText(moveBytesPerSecond), MEANINGS.moveRate],
    ['--leader-zone', leaderZone, MEANINGS.leaderZone],
    ['--split-size', sizeText(splitBytes), MEANINGS.splitSize + origin],
    ['--split-load', String(splitLoad), MEANINGS.splitLoad],
    ['--slow-query', durationText(stored.slowQueryMs ?? SLOW_QUERY_MS_DEFAULT), MEANINGS.slowQuery],
  ]);
}
