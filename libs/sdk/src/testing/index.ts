export { inMemory, MemoryCollections } from './memory-collections';
export { OLDEST_STORE_VERSION } from '@synod/runtime';
