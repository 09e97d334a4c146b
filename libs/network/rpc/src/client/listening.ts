import { connect } from 'node:net';
import { parseAddress } from '../address';
import { limitDial } from './dial-limit';
import { hostNames } from '../host-names';

/** Time limit for a connection attempt. Needed because a powered-off machine never answers. */
const CONNECT_MS = 1_000;
/** Extra time to wait for the remaining addresses after the first address has accepted a connection. */
const OTHERS_MS = 50;

/**
 * Returns those addresses that accept a connection. If every address refuses the connection, for example because no cluster is running, the
 * function returns immediately.
 */
export async function listening(addresses: readonly string[]): Promise<string[]> {
  const open = new Set<string>();
  const attempts = addresses.map(async (address) => {
    await connected(address);
    open.add(address);
  });
  const others = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, OTHERS_MS));
  const first = Promise.any(attempts).then(others, () => undefined);
  await Promise.race([Promise.allSettled(attempts), first]);
  return addresses.filter((address) => open.has(address));
}

/** Opens a connection and closes it again. Rejects if the address does not accept the connection in time. */
function connected(address: string): Promise<void> {
  const { host, port } = parseAddress(address);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, lookup: hostNames.lookup });
    const end = (settle: () => void): void => {
      cancelLimit();
      socket.destroy();
      settle();
    };
    const late = (): void => end(() => reject(new Error(`${address} does not answer`)));
    const cancelLimit = limitDial(host, CONNECT_MS, late);
    socket.on('connect', () => end(resolve));
    socket.on('error', (error) => end(() => reject(error)));
  });
}
