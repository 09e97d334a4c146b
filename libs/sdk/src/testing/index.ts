export { inMemory, MemoryCollections } from './memory-collections';
