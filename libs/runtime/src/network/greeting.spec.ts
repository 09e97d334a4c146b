import { STORE_VERSION } from '../formats';
import { type Greeting, GREETING_METADATA, greetingOf, NO_GREETING } from './greeting';
import { RELEASE } from '../release';
import type { Numbered, RequestProtocol } from '../requests/request-protocol';
import { serveRequests } from '../requests/request-server';
import { SteppedTime } from '../testing/stepped-time';
import type { ConnectionHandler, Transport } from './transport';

const OWN = greetingOf({ metadata: (key) => GREETING_METADATA[key] });

it('a program names its release and its store version', () => {
  expect(OWN).toEqual({ release: RELEASE, storeVersion: STORE_VERSION });
});

it.each([undefined, '', '0.6.0', '<b>; store-version=8'])('the header %p counts as no greeting', (header) => {
  expect(greetingOf({ metadata: () => header })).toBe(NO_GREETING);
});

/** Opens a connection to a server, and returns a function that sends a request while the cluster has a store version. */
function connection(greeting: Greeting) {
  const time = new SteppedTime();
  let storeVersion: number | undefined;
  let answer: unknown;
  let server: ConnectionHandler<Numbered<number>>;
  const send = ({ body }: Numbered<unknown>) => Boolean((answer = body));
  const serve = (_: unknown, accept: (end: object) => typeof server) => {
    server = accept({ send, caller: { peer: 'client:1', greeting } });
  };
  serveRequests(
    { ...time.ports, transport: { serve } as unknown as Transport },
    { name: '/a.B/C' } as RequestProtocol<number, { kind: 'done' }>,
    () => Promise.resolve({ kind: 'done' as const }),
    { inflightMax: 10, clusterId: () => 'c', storeVersion: () => storeVersion },
  );
  return async (clusterVersion: number | undefined, clusterId: string | undefined) => {
    storeVersion = clusterVersion;
    server.receive({ id: 1, body: 0, clusterId });
    await time.pass(1_000);
    return answer;
  };
}

describe('sdk-knows-the-rules', () => {
  it('an open connection of the previous SDK is served until the upgrade is finalized', async () => {
    const ask = connection(NO_GREETING);
    expect(await ask(7, 'c')).toEqual({ kind: 'done' });
    expect(await ask(8, 'c')).toMatchObject({ error: { kind: 'unimplemented', reason: 'outdated-sdk' } });
  });

  it('the present SDK is served until a later upgrade is finalized', async () => {
    const ask = connection(OWN);
    expect(await ask(STORE_VERSION, 'c')).toEqual({ kind: 'done' });
    expect(await ask(STORE_VERSION + 1, 'c')).toMatchObject({ error: { reason: 'outdated-sdk' } });
  });

  it('a node that has not read the store version serves only the present SDK', async () => {
    expect(await connection(NO_GREETING)(undefined, 'c')).toMatchObject({ error: { kind: 'unavailable' } });
    expect(await connection(OWN)(undefined, 'c')).toEqual({ kind: 'done' });
  });

  it('a client of plain gRPC, which names neither a release nor a cluster, is served', async () => {
    expect(await connection(NO_GREETING)(8, undefined)).toEqual({ kind: 'done' });
  });
});
