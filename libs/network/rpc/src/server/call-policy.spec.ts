import { status } from '@grpc/grpc-js';
import { RawCall } from '@synod/harness';
import { CLIENT_METHODS, type ClientService, type MethodRule, storageProtocol } from '@synod/messages';
import { silentLog, SynodError } from '@synod/runtime';
import { GrpcChannels } from '../channels';
import { withSession } from '../testing/raw-server';
import { grpcTransport } from '../transport/grpc-transport';
import { GRPC_ENGINES } from './server-engine';

const STAGING = { 'synod-namespace': 'staging' };
const EMPTY = Buffer.alloc(0);

function reached(): never {
  throw new SynodError('not-found', 'the handler was reached');
}

describe.each(GRPC_ENGINES)('with the %s engine', (engine) => {
  it('the header of a namespace reaches only the methods whose rows allow it, and only with one valid name', () =>
    withSession(engine, {}, async (server, session) => {
      for (const [service, rules] of Object.entries(CLIENT_METHODS).filter(([name]) => !name.startsWith('grpc.'))) {
        server.addService(
          service as ClientService,
          Object.fromEntries(Object.keys(rules).map((method) => [method, reached])),
        );
        for (const [method, { namespace }] of Object.entries<MethodRule>(rules)) {
          const path = `/${service}/${method}`;
          const headers = [{}, STAGING, { 'synod-namespace': '' }, { 'synod-namespace': ['a', 'b'] }];
          const statuses = await Promise.all(
            headers.map((each) => new RawCall(session, path, each).send(EMPTY).end().read()),
          );
          const [served, refused] = [status.NOT_FOUND, status.INVALID_ARGUMENT];
          expect([path, ...statuses]).toEqual([
            path,
            served,
            namespace === 'refused' ? refused : served,
            refused,
            refused,
          ]);
        }
      }
    }));

  it('a request with too many entries never reaches its handler', () =>
    withSession(engine, {}, async (server, session) => {
      server.addService('synod.store.v1.Store', { Execute: reached });
      const execute = (count: number) =>
        new RawCall(session, '/synod.store.v1.Store/Execute')
          .send(Buffer.alloc(2 * count, '\x1a\0'))
          .end()
          .read();
      expect([await execute(10_000), await execute(10_001)]).toEqual([status.NOT_FOUND, status.INVALID_ARGUMENT]);
    }));

  it('a stream of batches follows its row too', () =>
    withSession(engine, {}, async (server, session) => {
      const protocol = storageProtocol();
      const transport = grpcTransport({ server, channels: new GrpcChannels(), log: silentLog, fault: reached });
      transport.serve(protocol, () => ({ receive: reached, closed: () => undefined }));
      const named = new RawCall(session, protocol.name, STAGING);
      const long = new RawCall(session, protocol.name).send(Buffer.alloc(1 << 20, '\x0a\0'));
      expect([await named.read(), await long.read()]).toEqual([status.INVALID_ARGUMENT, status.INVALID_ARGUMENT]);
      expect(long.message).toContain('entries');
    }));
});
