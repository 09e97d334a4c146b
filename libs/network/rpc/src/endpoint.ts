import { SynodError } from '@synod/runtime';
import { parseAddress } from './address';

/** Address of a service, with its scheme. */
export interface Endpoint {
  /** URL scheme; undefined if the address has none. In that case, the caller chooses the scheme. */
  readonly scheme: 'http' | 'https' | undefined;
  /** Address in the form `host:port`. */
  readonly address: string;
}

const URL_FORM = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/(.*)$/;

/**
 * Parses `http://host:port`, `https://host:port`, or an address without a scheme.
 * @throws {SynodError} `invalid-argument` if the text has another form; the message quotes the text
 */
export function parseEndpoint(text: string): Endpoint {
  const [, scheme, address = text] = URL_FORM.exec(text) ?? [];
  parseAddress(address);
  switch (scheme?.toLowerCase()) {
    case undefined:
    case 'http':
    case 'https':
      return { scheme: scheme?.toLowerCase() as Endpoint['scheme'], address };
    default:
      throw new SynodError('invalid-argument', `${JSON.stringify(text)} is not served: write http:// or https://`);
  }
}

/**
 * Returns the `host:port` of a client's endpoint, which may be a URL. The TLS settings decide on encryption, not the scheme.
 * @throws {SynodError} `invalid-argument` for a malformed endpoint, and for `https://` without TLS settings
 */
export function addressOfEndpoint(text: string, tls: object | undefined): string {
  const { scheme, address } = parseEndpoint(text.replace(/(?<=:\d+)\/$/, ''));
  if (scheme !== 'https' || tls !== undefined) return address;
  throw new SynodError(
    'invalid-argument',
    `${text} needs TLS; give the certificate folder (--certs-dir, SYNOD_CERTS_DIR)`,
  );
}

export function formatUrl({ scheme, address }: Endpoint): string {
  return `${scheme ?? 'http'}://${address}`;
}
