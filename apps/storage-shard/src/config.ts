import { credentialsSetting } from '@synod/metadata';
import {
  addressesSetting,
  addressSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  countSetting,
  loadConfig,
  readSecurity,
} from '@synod/service-kit';
import { CHECK_PERIOD_US } from './health/digest-checks';

const settings = {
  ...commonSettings('127.0.0.1:2500'),
  consensus: addressesSetting('members of the coordination service, host:port,…'),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  peerListen: addressSetting('where the other storage nodes are served').default('127.0.0.1:2600'),
  peerAdvertise: addressSetting('what the other storage nodes dial; --peer-listen if absent').optional(),
  diskReserveBytes: countSetting('bytes to keep free on the disk of --data-dir; below it puts are rejected', {
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    // The reserve must hold a compaction of LevelDB, and the writes that arrive before all leaders have noticed the shortage.
    default: 2 ** 30,
  }),
  stateCheckSeconds: countSetting('seconds between two scrubs of the store, and two comparisons of the replicas', {
    min: 1,
    max: 7 * 24 * 3_600,
    default: CHECK_PERIOD_US / 1_000_000,
  }),
};

/**
 * Reads the settings of a storage node from flags, environment variables and the configuration file.
 * @throws {UsageError} if a setting is invalid; the message names the setting
 */
export function readConfig(sources: ConfigSources) {
  const config = loadConfig('storage-shard', 'serves the shards placed on it', settings, sources);
  return {
    ...config,
    ...readSecurity('storage-shard', config),
    checkPeriodUs: config.stateCheckSeconds * 1_000_000,
    advertise: config.advertise ?? config.listen,
    peerAdvertise: config.peerAdvertise ?? config.peerListen,
  };
}
