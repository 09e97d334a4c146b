import { coordinatorProtocol, oracleProtocol, storageProtocol } from '@synod/messages';
import type { Connection, ConnectionHandler, Numbered, Protocol, Transport } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';

/** Inverse fault rate: about 1 in N requests is delayed or loses its reply. */
const FAULT_ONE_IN = 10;
/** Upper bounds for an injected delay. Each delay uses a random bound. The largest bound is long enough for a session to expire. */
const DELAYS_US = [2_000, 2_000, 20_000, 20_000, 100_000, 1_000_000];
/** Maximum injected delay of a timestamp request. It is long enough for a shard's leader to lose and regain leadership. */
const TIMESTAMP_DELAY_US = 200_000;
/** Duplication rate: about 1 in N requests is also sent to a second coordinator, up to `COPY_DELAY_US` later. */
const COPY_ONE_IN = 4;
const COPY_DELAY_US = 10_000;
const TIMED_OUT = { kind: 'error', error: { kind: 'outcome-unknown', message: 'simulated timeout' } };

/**
 * Wraps a client's transport with faults that delay shard requests or drop their answers. The client then times out and retries, so the
 * shard receives the request twice.
 * @param active reports whether faults are currently enabled
 */
export function withRequestFaults(
  { transport, random, timers, probes }: Pick<NodePorts, 'transport' | 'random' | 'timers' | 'probes'>,
  active: () => boolean,
): Transport {
  const { name } = storageProtocol();
  const strikes = (): boolean => active() && random.below(FAULT_ONE_IN) === 0;
  const delayUs = (): number => random.below(DELAYS_US[random.below(DELAYS_US.length)] ?? 1);

  function connect<Up, Down>(
    protocol: Protocol<Up, Down>,
    address: string,
    handler: ConnectionHandler<Down>,
    token?: string,
  ): Connection<Up> {
    if (protocol.name !== name) return transport.connect(protocol, address, handler, token);
    const timeOut = (message: Up | Down): void =>
      handler.receive({ id: (message as Numbered<unknown>).id, body: TIMED_OUT } as Down);
    const connection = transport.connect(
      protocol,
      address,
      {
        closed: (reason, refused) => handler.closed(reason, refused),
        receive: (answer) => {
          if (!strikes()) return handler.receive(answer);
          probes.sometimes('answer-lost');
          timers.after(delayUs(), () => timeOut(answer));
        },
      },
      token,
    );
    const send = (request: Up): boolean => {
      if (!strikes()) return connection.send(request);
      probes.sometimes('late-copy-sent');
      timers.after(0, () => timeOut(request));
      timers.after(delayUs(), () => connection.send(request));
      return true;
    };
    return { send, close: () => connection.close() };
  }
  return { connect, serve: (protocol, accept) => transport.serve(protocol, accept) };
}

/**
 * Wraps a storage node's transport to delay some answers of the timestamp oracle. Writes with newer timestamps can then overtake the
 * delayed write.
 * @param active reports whether to inject faults now
 */
export function withLateTimestamps({ transport, random, timers }: NodePorts, active: () => boolean): Transport {
  const { name } = oracleProtocol();
  return {
    serve: (protocol, accept) => transport.serve(protocol, accept),
    connect: (protocol, address, handler) => {
      if (protocol.name !== name) return transport.connect(protocol, address, handler);
      return transport.connect(protocol, address, {
        closed: (reason, refused) => handler.closed(reason, refused),
        receive: (answer) => {
          if (!active() || random.below(FAULT_ONE_IN) > 0) return handler.receive(answer);
          timers.after(random.below(TIMESTAMP_DELAY_US), () => handler.receive(answer));
        },
      });
    },
  };
}

/**
 * Wraps a coordinator's transport to copy some incoming requests to another coordinator. Both coordinators then try to commit the same
 * transaction attempt.
 * @param active reports whether faults are currently enabled
 */
export function withSecondCoordinator(
  { transport, random, timers, probes }: NodePorts,
  address: string,
  active: () => boolean,
): Transport {
  const { name } = coordinatorProtocol();
  function copy<Up, Down>(protocol: Protocol<Up, Down>, request: Up, token: string | undefined): void {
    const connection = transport.connect(
      protocol,
      address,
      {
        closed: () => undefined,
        receive: () => {
          probes.sometimes('second-coordinator-answered');
          connection.close();
        },
      },
      token,
    );
    connection.send(request);
  }
  return {
    connect: (protocol, to, handler) => transport.connect(protocol, to, handler),
    serve: (protocol, accept) =>
      transport.serve(protocol, (connection) => {
        const handler = accept(connection);
        return {
          closed: (reason, refused) => handler.closed(reason, refused),
          receive: (request) => {
            handler.receive(request);
            if (protocol.name !== name || !active() || random.below(COPY_ONE_IN) > 0) return;
            timers.after(random.below(COPY_DELAY_US), () => copy(protocol, request, connection.caller?.token));
          },
        };
      }),
  };
}
