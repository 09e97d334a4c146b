import type { Connection, Protocol, Transport } from '@synod/runtime';

/** Sends and receives one-way messages. A message to an unreachable node is lost. */
export class Mailbox<M> {
  private readonly connections = new Map<string, Connection<M>>();

  constructor(
    private readonly transport: Transport,
    private readonly protocol: Protocol<M, never>,
    receive: (from: string, message: M) => void,
  ) {
    transport.serve(protocol, ({ caller }) => ({
      receive: (message) => receive(caller?.peer ?? '', message),
      closed: () => undefined,
    }));
  }

  send(to: string, message: M): void {
    const connection =
      this.connections.get(to) ??
      this.transport.connect(this.protocol, `${to}:1`, {
        receive: () => undefined,
        closed: () => this.connections.delete(to),
      });
    this.connections.set(to, connection);
    connection.send(message);
  }
}
