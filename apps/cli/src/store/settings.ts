import { type Command, Option } from 'commander';
import { readStoreState, type StoreSettings } from '@synod/metadata';
import { table } from '../format';
import { withClient } from '../session';
import { durationText, parseDuration, parseSize, sizeText } from '../units';
import { ADMIN, order, show, viewCommand, type ViewOptions } from './admin-api';

interface SettingsOptions extends ViewOptions {
  readonly replicas?: string;
  readonly grace?: number;
  readonly retention?: number;
  readonly moveRate?: number;
}

const MEANINGS = {
  replicas: 'copies of each shard',
  grace: 'time before the replicas of a stopped node are rebuilt',
  retention: 'time for which overwritten values stay readable',
  moveRate: 'bytes per second that one node receives for its new replicas',
};

export function settingsCommand(): Command {
  return viewCommand('settings', 'Show or change the settings of the store.')
    .addOption(new Option('--replicas <count>', MEANINGS.replicas).choices(['1', '3', '5', '7']))
    .option('--grace <duration>', `${MEANINGS.grace}, such as 10m`, parseDuration)
    .option('--retention <duration>', `${MEANINGS.retention}, such as 90s`, parseDuration)
    .option('--move-rate <size>', `${MEANINGS.moveRate}, such as 32MiB`, parseSize)
    .action((options: SettingsOptions) => settings(options));
}

async function settings(options: SettingsOptions): Promise<void> {
  const { replicas, grace, retention, moveRate } = options;
  const changes = {
    ...(replicas !== undefined && { replicas: Number(replicas) }),
    ...(grace !== undefined && { graceMs: grace }),
    ...(retention !== undefined && { retentionMs: retention }),
    ...(moveRate !== undefined && { moveBytesPerSecond: moveRate }),
  };
  const store = await withClient(options, async ({ etcd: coordination }) => {
    if (Object.keys(changes).length > 0) await order(coordination, ADMIN.ChangeSettings, changes);
    return readStoreState(coordination);
  });
  show(options, store.settings, settingsText(store.settings));
}

function settingsText({ replicas, graceMs, retentionMs, moveBytesPerSecond }: StoreSettings): string {
  return table([
    ['--replicas', String(replicas), MEANINGS.replicas],
    ['--grace', durationText(graceMs), MEANINGS.grace],
    ['--retention', durationText(retentionMs), MEANINGS.retention],
    ['--move-rate', sizeText(moveBytesPerSecond), MEANINGS.moveRate],
  ]);
}
