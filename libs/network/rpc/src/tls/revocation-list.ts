/** Element of an ASN.1 structure in DER: its tag, and the position of its content. */
interface Element {
  readonly tag: number;
  readonly start: number;
  readonly end: number;
}

const INTEGER = 0x02;
const SEQUENCE = 0x30;

/**
 * Reads the serial numbers in a certificate revocation list, PEM or DER (RFC 5280, §5.1). Like etcd, this function does not check the
 * list's signature or expiry, because the operator's file is trusted.
 * @returns serial numbers in upper-case hexadecimal digits, as Node.js writes them
 * @throws {RangeError} if the bytes are not a revocation list
 */
export function revokedSerials(file: Buffer): ReadonlySet<string> {
  const lists = [...file.toString('latin1').matchAll(/-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g)];
  if (lists.length === 0) return new Set(serialsIn(file));
  return new Set(lists.flatMap(([, base64 = '']) => serialsIn(Buffer.from(base64, 'base64'))));
}

function serialsIn(der: Buffer): string[] {
  const [list] = elements(der, { tag: SEQUENCE, start: 0, end: der.length });
  const [body, , signature] = list?.tag === SEQUENCE ? elements(der, list) : [];
  if (body?.tag !== SEQUENCE || signature === undefined) throw new RangeError('no revocation list');
  // The body has an optional version, an algorithm, the issuer, one or two times, and then the revoked certificates.
  const sequences = elements(der, body).filter(({ tag }) => tag === SEQUENCE);
  const revoked = sequences[2];
  if (revoked === undefined) return [];
  return elements(der, revoked).map((entry) => {
    const [serial] = elements(der, entry);
    if (serial?.tag !== INTEGER) throw new RangeError('no serial number');
    return serialText(der.subarray(serial.start, serial.end));
  });
}

/** Formats a certificate's serial number as upper-case hex, without leading zero bytes. */
function serialText(bytes: Buffer): string {
  return bytes
    .toString('hex')
    .toUpperCase()
    .replace(/^(00)+(?=..)/, '');
}

/** Returns the children of an ASN.1 DER element. */
function elements(der: Buffer, { start, end }: Element): Element[] {
  const found: Element[] = [];
  for (let at = start; at < end;) {
    const tag = der.readUInt8(at);
    const first = der.readUInt8(at + 1);
    const lengthBytes = first < 0x80 ? 0 : first - 0x80;
    const length = lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes);
    const content = at + 2 + lengthBytes;
    if (content + length > end) throw new RangeError('an element is longer than its surroundings');
    found.push({ tag, start: content, end: content + length });
    at = content + length;
  }
  return found;
}
