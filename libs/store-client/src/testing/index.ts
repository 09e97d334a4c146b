// Cluster in memory, for tests of clients.
export { MemoryCluster } from './memory-cluster';
export { serveMemoryCoordinator } from './memory-coordinator';
export { TestClient } from './test-client';
