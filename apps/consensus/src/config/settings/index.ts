import { fileSetting, type ReadSettings } from '@synod/service-kit';
import { ADDRESS_SETTINGS, CLIENT_SETTINGS } from './clients';
import { featureGates } from './feature-gates';
import { FOREIGN_SETTINGS } from './foreign';
import { LOG_SETTINGS } from './log';
import { MEMBER_SETTINGS } from './member';
import { etcd } from './schemas';
import { STORAGE_SETTINGS } from './storage';
import { TLS_SETTINGS } from './tls';

/**
 * Settings of the consensus service, with every flag of etcd 3.4 to 3.6. A flag of etcd that restricts access or protects data takes effect
 * or ends the start. Any other takes effect or causes one line in the log.
 */
export const SETTINGS = {
  ...MEMBER_SETTINGS,
  ...ADDRESS_SETTINGS,
  ...TLS_SETTINGS,
  ...CLIENT_SETTINGS,
  ...STORAGE_SETTINGS,
  ...LOG_SETTINGS,
  featureGates,
  configFile: etcd('configFile', fileSetting('YAML file of etcd; replaces all flags and variables')),
  ...FOREIGN_SETTINGS,
};

/** Value and source of each setting. */
export type Read = ReadSettings<typeof SETTINGS>;
