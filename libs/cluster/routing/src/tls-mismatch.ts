import { readFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { hostNames, parseAddress, type TlsFiles } from '@synod/rpc';
import { TUNNEL_OPTION } from './forwarded-port';

/** Handshake timeout of the test connection that diagnoses TLS settings. */
const PROBE_MS = 2_000;
/** Error codes that OpenSSL reports when the server does not speak TLS. */
const NOT_TLS = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];
/** Error code for a trusted certificate that names other hosts. */
const OTHER_HOST = 'ERR_TLS_CERT_ALTNAME_INVALID';
const SETTING = 'the certificate folder (--certs-dir, SYNOD_CERTS_DIR)';

/**
 * Checks whether a TLS mismatch explains why no consensus member answers. The check sends no credentials and never changes the settings.
 * @returns a description of the mismatch; undefined if a member might accept the settings, or if no member is running
 */
export async function tlsMismatch(
  endpoints: readonly string[],
  tls: TlsFiles | undefined,
  { tunnel = false }: { readonly tunnel?: boolean | undefined } = {},
): Promise<string | undefined> {
  const findings = await Promise.all(endpoints.map((address) => probe(address, tls, { tunnel })));
  if (findings.includes('inconclusive')) return undefined;
  return findings.find((finding) => typeof finding === 'object')?.mismatch;
}

type Finding = 'down' | 'inconclusive' | { readonly mismatch: string };

function probe(address: string, tls: TlsFiles | undefined, { tunnel }: { readonly tunnel: boolean }): Promise<Finding> {
  return new Promise((resolve) => {
    // A client without TLS checks no certificate. Without the empty list, Node would load its own authorities, which takes as much
    // processor time as connecting does. The check often runs only because the process is short of that time.
    const ca = tls === undefined ? [] : tls.ca && readFileSync(tls.ca.path);
    const target = { ...parseAddress(address), lookup: hostNames.lookup };
    const socket = connect({ ...target, ca, rejectUnauthorized: false, timeout: PROBE_MS }).unref();
    const end = (finding: Finding): void => {
      socket.destroy();
      resolve(finding);
    };
    socket.on('timeout', () => end('inconclusive'));
    socket.on('secureConnect', () => {
      if (tls === undefined) return end({ mismatch: `${address} requires TLS; give ${SETTING}` });
      if (socket.authorized || tls.acceptsAnyServer === true) return end('inconclusive');
      const reason = String(socket.authorizationError);
      const mayBeForwarded = reason === OTHER_HOST && tls.cluster !== undefined;
      if (mayBeForwarded && tunnel) return end('inconclusive');
      const advice = mayBeForwarded ? `; if it is a forwarded port, use ${TUNNEL_OPTION}` : '';
      end({
        mismatch: `the certificate of ${address} is not accepted (${reason}); check the address and ${tls.ca?.path ?? SETTING}${advice}`,
      });
    });
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') return end('down');
      if (tls === undefined || !NOT_TLS.includes(code)) return end('inconclusive');
      end({
        mismatch: `${address} does not use TLS, so it is not the cluster of ${tls.ca?.path ?? SETTING}; check the address, or connect without certificates`,
      });
    });
  });
}
