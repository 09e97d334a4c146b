import type { InvariantViolation } from '@synod/invariant';
import type { Log, LogFields } from '@synod/runtime';
import { GrpcChannels } from '../channels';
import { GrpcServer } from '../grpc-server';
import type { RpcLimits } from '../limits';
import type { GrpcEngine } from '../server/server-engine';

/** Test gRPC server with client channels. Collects log messages in `logged` and invariant violations in `faults`. */
export interface TestServer {
  readonly server: GrpcServer;
  readonly channels: GrpcChannels;
  readonly address: string;
  readonly logged: { readonly level: string; readonly message: string; readonly fields: LogFields }[];
  /** Finished calls in the form `method code`. */
  readonly calls: string[];
  readonly faults: InvariantViolation[];
}

export async function withServer(
  limits: Partial<RpcLimits>,
  prepare: (server: GrpcServer) => void,
  scenario: (bench: TestServer) => Promise<void>,
  engine: GrpcEngine = 'built-in',
): Promise<void> {
  const logged: TestServer['logged'] = [];
  const calls: string[] = [];
  const faults: InvariantViolation[] = [];
  const at =
    (level: string) =>
    (message: string, fields: LogFields = {}) =>
      void logged.push({ level, message, fields });
  const log: Log = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  const server = new GrpcServer({
    log,
    limits,
    engine,
    fault: (error) => faults.push(error),
    observer: {
      callEnded: (method, code) => calls.push(`${method} ${code}`),
      streamOpened: () => undefined,
      streamClosed: () => undefined,
    },
  });
  const channels = new GrpcChannels();
  try {
    prepare(server);
    const address = `127.0.0.1:${(await server.listen('127.0.0.1:0')).port}`;
    await scenario({ server, channels, address, logged, calls, faults });
  } finally {
    channels.close();
    await server.stop({ drainMs: 0 });
  }
}

/** Returns a promise and the function that resolves it. */
export function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open: () => open() };
}
