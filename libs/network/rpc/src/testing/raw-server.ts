import { type ClientHttp2Session, connect } from 'node:http2';
import type { GrpcServer } from '../grpc-server';
import type { RpcLimits } from '../limits';
import type { GrpcEngine } from '../server/server-engine';
import { withServer } from './test-server';

/** Runs a scenario with a server and a plain HTTP/2 connection to it. */
export function withSession(
  engine: GrpcEngine,
  limits: Partial<RpcLimits>,
  scenario: (server: GrpcServer, session: ClientHttp2Session) => Promise<void>,
): Promise<void> {
  const run: Parameters<typeof withServer>[2] = async ({ server, address }) => {
    const session = connect(`http://${address}`, { maxSessionMemory: 1_000 }).on('error', () => undefined);
    await scenario(server, session).finally(() => session.destroy());
  };
  return withServer(limits, () => undefined, run, engine);
}
