// Functions and types for planning a cluster on one machine.
export {
  addressesOf,
  addressOf,
  consolePortOf,
  DEFAULT_CONSOLE_PORT,
  DEFAULT_PORT_BASE,
  DEFAULT_SHAPE,
  SHOWN_SHARDS,
  SINGLE_SHAPE,
  fixedPorts,
  flagsOf,
  listedPorts,
  planCluster,
  planStorageNode,
  portCount,
  type ClusterPlan,
  type ClusterShape,
  type HostPlace,
  type PortAllocator,
  type Ports,
  type ProcessPlan,
} from './cluster-plan';
export {
  certsDirOf,
  loadOrCreatePlan,
  loadPlan,
  prepareClusterFolder,
  prepareLogFolder,
  savePlan,
} from './cluster-folder';
export { holdersOf, LOCAL_HOSTS, securePlan, withProcess } from './secure-plan';
export { freePorts, checkPortsAreFree } from './free-ports';
// Functions and types for running the processes of a cluster.
export { openLogFile } from './log-file';
export { nodeEnvironment, withMemoryShare } from './node-environment';
export { CONSENSUS_NODE_FLAGS, NODE_FLAGS } from './node-flags';
export { isReady } from './readiness';
export { Supervisor, type RunningProcess, type SupervisorEvent, type SupervisorOptions } from './supervisor';
export { watchNpm, watchParent } from './ancestors';
