import os from 'node:os';
import { formatAddress } from './address';

let loopback: string | undefined;

/** Returns the loopback address for defaults: `127.0.0.1`, or `::1` on a machine that has only that one. */
export function loopbackHost(): string {
  return (loopback ??= findLoopback());
}

function findLoopback(): string {
  try {
    const own = Object.values(os.networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address));
    return own.includes('::1') && !own.includes('127.0.0.1') ? '::1' : '127.0.0.1';
  } catch {
    return '127.0.0.1'; // A sandbox may hide the interfaces.
  }
}

/** Returns the `host:port` of a port at `loopbackHost`. */
export function localAddress(port: number): string {
  return formatAddress({ host: loopbackHost(), port });
}
