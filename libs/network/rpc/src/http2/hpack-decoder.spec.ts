import { connect, sensitiveHeaders } from 'node:http2';
import { Duplex } from 'node:stream';
import * as fc from 'fast-check';
import { Http2Connection } from './connection';
import { headerBlock } from './frames';
import { HpackDecoder } from './hpack-decoder';

/** Sends requests with node:http2, and returns their headers as decoded by Synod's HPACK decoder. */
async function throughHttp2(requests: readonly Readonly<Record<string, string>>[]): Promise<Map<string, string>[]> {
  const found: Map<string, string>[] = [];
  const toClient = (): void => wire.push(Buffer.concat(connection.takeOutput().chunks)) as unknown as void;
  const wire: Duplex = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _, done) => {
      connection.receive(chunk);
      done();
    },
  });
  const connection = new Http2Connection({
    opened: (stream) => {
      found.push(new Map(stream.headers.fields));
      stream.end(headerBlock({ ':status': 200 }));
    },
    output: () => setImmediate(toClient),
    peer: { address: 'client', commonName: undefined, encrypted: false },
  });
  const session = connect('http://a', { createConnection: () => wire });
  for (const [index, fields] of requests.entries()) {
    const names = Object.keys(fields).filter((_, place) => (index + place) % 3 === 0);
    const request = session.request({ ':path': '/', ...fields, [sensitiveHeaders]: names });
    await new Promise((resolve) => request.on('close', resolve).resume());
  }
  session.destroy();
  return found;
}

it('decodes what the encoder of node:http2 sends, whatever the headers are', async () => {
  const name = fc.stringMatching(/^x-[a-z0-9-]{1,12}$/);
  const value = fc.oneof(
    fc.constantFrom('application/grpc', '1', ''),
    fc.stringMatching(/^[!-~]([ -~]{0,300}[!-~])?$/),
  );
  const requests = fc.array(fc.dictionary(name, value, { maxKeys: 12 }), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(requests, async (sent) => {
      // Send everything twice, so that the encoder refers to its table.
      const twice = [...sent, ...sent];
      const found = await throughHttp2(twice);
      for (const [index, fields] of twice.entries()) {
        expect(Object.fromEntries(found[index] ?? [])).toMatchObject({ ...fields });
      }
    }),
    { numRuns: 60 },
  );
});

it('recognises a repeated block by its bytes, until the dynamic table changes', () => {
  const decoder = new HpackDecoder();
  const decode = (text: string) => decoder.decode(Buffer.from(text, 'latin1'), 0, text.length);
  const [addOne, addTwo, newestEntry] = ['\x40\x01a\x03one', '\x40\x01a\x03two', '\xbe'];
  decode(addOne);
  expect(decode(newestEntry)).toBe(decode(newestEntry));
  decode(addTwo);
  expect(decode(newestEntry).fields).toEqual([['a', 'two']]);
});
