import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { NodeRegistration } from '@synod/metadata';
import { hostNames, isLoopback, parseAddress } from '@synod/rpc';
import { SynodError, type Timers } from '@synod/runtime';

/** Time limit for connecting to a node. The operating system would try for minutes. */
export const CONNECT_US = 3_000_000;

interface NodeDial {
  readonly timers: Timers;
  /** Signal that destroys the socket, also once it is open. */
  readonly signal: AbortSignal;
  /** Whether the node may see a loopback address as the origin of the connection. */
  readonly mayUseLoopback: boolean;
}

/**
 * Opens a TCP connection to the client port of a node.
 * @throws {SynodError} `unavailable`; `permission-denied` if only a forbidden connection over loopback is possible
 */
export async function connectToNode(node: NodeRegistration, dial: NodeDial): Promise<Socket> {
  const socket = await open(node, dial, {});
  const { localAddress = '', localFamily, remoteAddress = '' } = socket;
  if (dial.mayUseLoopback || !isLoopback({ host: localAddress.replace(/^::ffff:/, ''), port: 0 })) return socket;
  socket.destroy();
  const outer = Object.values(networkInterfaces())
    .flatMap((each = []) => each)
    .find(
      ({ address: host, family, scopeid = 0 }) =>
        family === localFamily && scopeid === 0 && !isLoopback({ host, port: 0 }),
    );
  if (outer === undefined)
    throw new SynodError('permission-denied', `${node.nodeId} is reachable only over loopback; use a secure cluster`);
  return open(node, dial, { host: remoteAddress, localAddress: outer.address });
}

async function open(
  { nodeId, address }: NodeRegistration,
  { timers, signal }: NodeDial,
  route: { readonly host?: string; readonly localAddress?: string },
): Promise<Socket> {
  let cancelLimit = (): void => undefined;
  try {
    signal.throwIfAborted();
    const socket = connect({ ...parseAddress(address), ...route, lookup: hostNames.lookup, noDelay: true, signal });
    socket.on('error', () => undefined); // The reader of the socket receives the error too.
    cancelLimit = timers.after(CONNECT_US, () => socket.destroy(new Error('ETIMEDOUT')));
    await once(socket, 'connect');
    return socket;
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw new SynodError('unavailable', `the member cannot connect to ${nodeId}: ${code ?? message}`, { cause });
  } finally {
    cancelLimit();
  }
}
