// Test doubles.
export { MemoryCoordination, type CallFate, type CallName } from './memory-coordination';
export { ManualTime } from './manual-time';
export { aStorageNode, ModelStore } from './model-store';
