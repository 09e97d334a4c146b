// Cluster in memory, for tests of clients.
export { MemoryCluster, ORACLE_NODES, STORAGE_NODES, storageAddress } from './memory-cluster';
export { MemoryNetwork, type MessageFate, type MessageOnItsWay } from './memory-network';
export { serveMemoryCoordinator } from './memory-coordinator';
export { TestClient } from './test-client';
