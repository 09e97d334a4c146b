// Tells faults of a machine from bugs. The master retries a fault without end, so an error is one only if it shows that it is.
import { SynodError } from '@synod/runtime';

/** Codes of the system, such as `EIO`, and of libraries. Those of Node.js begin with `ERR_`, and most of them mean a wrong call. */
const FAULT_CODE = /^(?!ERR_)|^ERR_(MEMORY|SYSTEM|WORKER|IPC|STREAM|SOCKET|HTTP2|TLS|SSL)_/;
/** V8 and DuckDB's bindings give no code if memory runs out. */
const NO_MEMORY = /allocation failed|(could not|unable to|cannot) (allocate|grow)|out of memory|bad_alloc/i;
const CAUSES_MAX = 5;

/** Reports whether an error, or one of its causes, comes from a disk, the network, the memory or another service. */
export function isMachineFault(thrown: unknown): boolean {
  for (let error: unknown = thrown, depth = 0; error && depth <= CAUSES_MAX; depth++) {
    const { code, message, cause } = error as Record<string, unknown>;
    if (error instanceof SynodError || (typeof message === 'string' && NO_MEMORY.test(message))) return true;
    if (typeof code === 'number' || (typeof code === 'string' && FAULT_CODE.test(code))) return true;
    error = cause;
  }
  return false;
}
