// The service `Store`: the SDK's calls for programs without the SDK. This is the only code of a server that imports the client.
//   service                           one line for each method
//   host                              admits a call, and lends it the client of its namespace
//   execute, keys, records, messages  check a request and its rights, and return the work that answers it
//   queries, totals, bulk             do the same for the calls with a condition
//   outbox                            passes the newest message of a stream to its reader
//   request-ids                       stores an answer with its writes
export { STORE_SERVICE, storeService } from './service';
export { StoreHost } from './host';
