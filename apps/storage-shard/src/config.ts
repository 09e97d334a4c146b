import { credentialsSetting } from '@synod/metadata';
import {
  addressesSetting,
  addressSetting,
  commonSettings,
  type ConfigSources,
  consensusTlsSettings,
  loadConfig,
  readSecurity,
} from '@synod/service-kit';

const settings = {
  ...commonSettings('127.0.0.1:2500'),
  consensus: addressesSetting('members of the coordination service, host:port,…'),
  consensusCredentials: credentialsSetting(),
  ...consensusTlsSettings(),
  peerListen: addressSetting('where the other storage nodes are served').default('127.0.0.1:2600'),
  peerAdvertise: addressSetting('what the other storage nodes dial; --peer-listen if absent').optional(),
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
    advertise: config.advertise ?? config.listen,
    peerAdvertise: config.peerAdvertise ?? config.peerListen,
  };
}
