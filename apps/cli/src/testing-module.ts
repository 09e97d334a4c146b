// The entry point `synod/testing` exports these names.
export { shareCluster, testNamespace, type TestNamespace } from './shared-cluster';
export { startCluster, type TestCluster, type TestClusterOptions } from './start-cluster';
