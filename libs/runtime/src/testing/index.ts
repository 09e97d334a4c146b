// Contract tests for each interface. The specs of all implementations run them.
export { describeDisk, type DiskBench, type RunOnDisk } from './disk-conformance';
export { describePointStore, describeStore, type RunOnStore, type StoreBench } from './store-conformance';
export { describeRandom, describeTime, type RunOnTime, type TimeBench } from './time-conformance';
// Test doubles for the interfaces of a node.
export { MemoryStore } from './memory-store';
export { SlowDisk } from './slow-disk';
export { SteppedTime } from './stepped-time';
