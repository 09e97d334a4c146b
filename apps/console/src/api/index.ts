// The contract between the page and the server. The page imports this folder, so its files import only each other; lint holds that.
export * from './calls';
export * from './answers';
export * from './cluster';
export * from './doctor';
export * from './shards';
export * from './coordination';
export * from './store';
export * from './collections';
export * from './queues';
export * from './jobs';
export * from './stories';
export * from './top';
export * from './usage';
