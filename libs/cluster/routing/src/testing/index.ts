// Nodes and shards in memory, for tests of clients.
export { MemoryNodes, ORACLE_NODES, STORAGE_NODES, storageAddress } from './memory-nodes';
export { MemoryNetwork, type MessageFate, type MessageOnItsWay } from './memory-network';
export { orderedKey, routerOver, splitMap } from './split-map';
export { anyEvents, shardsWith } from './splitting-shards';
