// `@synod/simulator`: a simulated cluster, for the directed tests in the `sim/` folders of other projects.
export { onCluster, type TestProcess } from './quiet-cluster';

// Parts for a test that builds its own world.
export { type ClusterShape, SimulatedCluster } from './simulated-cluster';
export { DEFAULT_LOG_LIMITS } from '@synod/groups';
export { drawLogLimits } from './log-limits';
export { simulatedChannels } from './simulated-calls';
export { type ClientHost, sleep } from './workload/workload';
