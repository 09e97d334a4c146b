import { connect } from 'node:net';
import { hostNames, parseAddress } from '@synod/rpc';

const TIMEOUT_MS = 1_000;

/** Reports whether a machine refuses connections to a port. A refusal proves that the process is gone, whereas a timeout proves nothing. */
export function refusesConnections(address: string): Promise<boolean> {
  return new Promise<boolean>((resolve) => {
    const socket = connect({ ...parseAddress(address), lookup: hostNames.lookup, timeout: TIMEOUT_MS }).unref();
    // A dying process may close its streams before its port. A connection made in between is reset, so wait even after a success.
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED' || code === 'ECONNRESET'));
    socket.on('timeout', () => socket.destroy());
    socket.on('close', () => resolve(false));
  }).catch(() => false); // The address comes from the worker, and may be malformed.
}
