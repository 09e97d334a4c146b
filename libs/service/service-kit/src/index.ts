// Settings from flags, environment and file.
export { givenText, loadConfig, readSettings, type ConfigSources, type ReadSettings } from './config';
export { readConfigFile, type FileEntry } from './config-file';
export { defaultHttpAddress, hostSetting } from './host-setting';
export { flagOf, flagsOf, unknownVariables, type Alias, type AliasedSetting, type Settings } from './setting-names';
export {
  addressesSetting,
  addressSetting,
  certsDirSetting,
  commonSettings,
  countSetting,
  dataDirSetting,
  derivedCountSetting,
  derivedSizeSetting,
  endpointsSetting,
  fileSetting,
  insecureListenSetting,
  LOG_LEVELS,
  NODE_ID,
  nodeIdSetting,
  unsupportedSetting,
  switchSetting,
} from './settings';
export { checkPlaintext, conflictWithCertsDir, consensusTlsSettings, readSecurity } from './security-settings';
export { UsageError } from './usage-error';
export { inertText, readableText } from './readable-text';
// The machine on which nodes run.
export { checkPlatform } from './machine/platform';
export { MEMORY_VARIABLE, readMemory } from './machine/machine-memory';
export { cacheScale, memoryShareMb, nodeMemoryMb, storeCacheBytes } from './machine/memory-shares';
// Start and stop of a node.
export { runService, RestartRequested, type Running, type ServiceContext } from './run-service';
export { commonOptions, hostNamesOf, type NodeOptions } from './node/node-options';
export { openNode } from './node/open-node';
export type { OpenNode } from './node/node';
export { ClusterLink } from './node/cluster-link';
export { openOwner, type Owner, SAME_OWNER_ADVICE } from './node/owner';
// Parts of a running service.
export { createFolder, DataFolder, FIXTURES, processUsing, readVersion, type Version } from './data-folder';
export { type Conversion, migrateCopy, type Migrations } from './migration';
export { timedDisk } from './disk-metrics';
export { Metrics } from './metrics';
export type { LogFormat } from './log-format';
export { ServiceLog } from './service-log';
export { HTTP_IDLE_MS } from './status-server';
export { Vitals } from './vitals';
export { readStaticFiles, type StaticFiles } from './static-files';
export { exposeLinks } from './link-metric';
