import { credentialsSetting, zoneSetting } from '@synod/metadata';
import {
  addressesSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  countSetting,
  loadConfig,
  readSecurity,
} from '@synod/service-kit';
import { COORDINATOR_DEFAULTS } from './options';

const settings = {
  ...commonSettings({ client: 2700 }),
  consensus: addressesSetting('members of the coordination service, host:port,…'),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  zone: zoneSetting('zone of this machine; clients prefer a coordinator near the leader of a shard'),
  inflightMax: countSetting('requests being handled at once, before RESOURCE_EXHAUSTED', {
    min: 1,
    max: 1_000_000,
    default: COORDINATOR_DEFAULTS.inflightMax,
  }),
  sessionsMax: countSetting('transactions of thin clients open at once, before RESOURCE_EXHAUSTED', {
    min: 1,
    max: 100_000,
    default: COORDINATOR_DEFAULTS.sessionsMax,
  }),
};

/**
 * Reads the settings of a transaction coordinator from flags, environment variables and the configuration file.
 * @throws {UsageError} if a setting is invalid; the message names the setting
 */
export function readConfig(sources: ConfigSources) {
  const config = loadConfig('txn-coordinator', 'runs transactions over the sharded store', settings, sources);
  return { ...config, ...readSecurity('txn-coordinator', config), advertise: config.advertise ?? config.listen };
}
