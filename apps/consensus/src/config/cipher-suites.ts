import { getCiphers } from 'node:tls';

const TLS13_SUITES = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

export function isTls13Suite(name: string): boolean {
  return TLS13_SUITES.includes(name);
}

/**
 * Converts cipher suite names from Go notation (used by etcd) to OpenSSL notation: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` becomes
 * `ECDHE-RSA-AES128-GCM-SHA256`. Suites of TLS 1.3 have the same name in both.
 * @param names comma-separated Go names
 * @returns colon-separated OpenSSL names
 * @throws {RangeError} if a name is not a cipher suite that Node.js supports
 */
export function opensslCiphers(names: string): string {
  const supported = new Set(getCiphers());
  return names
    .split(',')
    .map((name) => {
      if (isTls13Suite(name.trim())) return name.trim();
      const [, exchange = '', cipher = ''] = /^TLS_(\w+)_WITH_(\w+)$/.exec(name.trim()) ?? [];
      const converted = [exchange === 'RSA' ? '' : `${exchange}-`, cipher]
        .join('')
        .replace(/AES_(\d+)/, 'AES$1')
        .replace(/_CBC|(?<=POLY1305)_SHA256/, '')
        .replaceAll('_', '-');
      if (!supported.has(converted.toLowerCase())) throw new RangeError(`${name} is not supported`);
      return converted;
    })
    .join(':');
}
