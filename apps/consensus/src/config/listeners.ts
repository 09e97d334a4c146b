import { type Endpoint, formatUrl, isLoopback, parseAddress } from '@synod/rpc';
import { checkPlaintext, UsageError } from '@synod/service-kit';

/** Address where a member accepts connections, with or without TLS. */
export interface Listener {
  readonly address: string;
  readonly tls: boolean;
}

/** Rules that decide whether an endpoint uses TLS. */
export interface ListenRules {
  /** Name of the setting as the operator wrote it, for error messages. */
  readonly flag: string;
  /** Name of the flag that sets the certificate, for error messages. */
  readonly certFlag: string;
  readonly hasCertificate: boolean;
  readonly insecureListen: boolean;
}

/**
 * Converts endpoints to listeners, with or without TLS.
 * - An `https://` endpoint uses TLS and needs a certificate.
 * - An `http://` endpoint does not use TLS. If there is a certificate, it must be a loopback address.
 * - An endpoint without a scheme uses TLS if there is a certificate. Otherwise it must be a loopback address.
 * @returns the listeners, and the notes to log
 * @throws {UsageError} if an endpoint is not allowed; the message names the setting
 */
export function listenersOf(
  endpoints: readonly Endpoint[],
  { flag, certFlag, hasCertificate, insecureListen }: ListenRules,
): { readonly listeners: readonly Listener[]; readonly notes: readonly string[] } {
  const notes: string[] = [];
  const listeners = endpoints.map((endpoint): Listener => {
    const { scheme, address } = endpoint;
    const tls = scheme === undefined ? hasCertificate : scheme === 'https';
    const named = `${flag} ${formatUrl(endpoint)}`;
    if (tls && !hasCertificate) throw new UsageError(`${named}: https needs ${certFlag} and its key`);
    if (scheme === 'http' && hasCertificate && !insecureListen && !isLoopback(parseAddress(address)))
      throw new UsageError(
        `${named} would serve other machines without ${certFlag}; write https://, or add --insecure-listen`,
      );
    if (scheme === 'http' && hasCertificate) notes.push(`${named} does not use TLS, and ignores ${certFlag}`);
    else if (scheme === 'http' && !isLoopback(parseAddress(address)))
      notes.push(`${named} is reachable from other machines and has no TLS`);
    else if (!tls) notes.push(...checkPlaintext({ [flag]: address }, insecureListen));
    return { address, tls };
  });
  return { listeners, notes };
}
