import { SynodError } from '@synod/runtime';

/** Network address of a node. */
export interface Address {
  /** Host name, IPv4 address, or IPv6 address without brackets. */
  readonly host: string;
  /** Port number from 0 to 65,535. Port 0 asks the operating system for a free port. */
  readonly port: number;
}

const BRACKETED = /^\[([0-9a-fA-F:.]+(?:%[\w.-]+)?)\]:(\d{1,5})$/;
const PLAIN = /^([A-Za-z0-9._-]+):(\d{1,5})$/;

/**
 * Parses an address of the form `host:port` or `[ipv6]:port`.
 * @throws {SynodError} `invalid-argument` if the text has another form; the message quotes the text
 */
export function parseAddress(text: string): Address {
  const match = BRACKETED.exec(text) ?? PLAIN.exec(text);
  const [host, port] = [match?.[1], Number(match?.[2])];
  if (host === undefined || port > 65_535) {
    throw new SynodError(
      'invalid-argument',
      `${JSON.stringify(text)} is not an address; write host:port or [ipv6]:port`,
    );
  }
  return { host, port };
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns the address of a socket's other end. A server that listens in both families sees IPv4 clients as `::ffff:10.0.0.1`. */
export function peerAddress(host: string, port: number): string {
  return formatAddress({
    host: host.startsWith('::ffff:') && host.includes('.') ? host.slice('::ffff:'.length) : host,
    port,
  });
}

/** Returns a host without the brackets that an IPv6 address has in URLs. */
export function bareHost(host: string): string {
  return /^\[(.*:.*)\]$/.exec(host)?.[1] ?? host;
}

/** Reports whether the host is `localhost` or a loopback IP address. */
export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || /^[0:]*:0{0,3}1$/.test(host) || /^127(\.\d{1,3}){3}$/.test(host);
}

/** Reports whether an address stands for all network interfaces, such as `0.0.0.0`. Clients cannot connect to such an address. */
export function isWildcard(address: string): boolean {
  const { host } = parseAddress(address);
  return host === '0.0.0.0' || /^[0:]+$/.test(host);
}
