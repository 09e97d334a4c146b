import { peerProtocol } from '@synod/groups';
import { storageProtocol } from '@synod/messages';
import type { ConnectionHandler, Transport } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';

/**
 * Maximum injected delays for log messages and for responses. Log messages are delayed longer.
 * As a result, a replica often receives a read index before it has the log entries up to that index.
 */
const LOG_LAG_US = 600_000;
const ANSWER_LAG_US = 100_000;

/**
 * Wraps a storage node's transport to delay messages from other storage nodes, so that its replicas fall behind. Client messages are not
 * delayed.
 * @param active reports whether the node should currently lag
 */
export function withLag({ transport, random, timers }: NodePorts, active: () => boolean): Transport {
  function lagging<T>(handler: ConnectionHandler<T>, lagUs: number): ConnectionHandler<T> {
    const held: T[] = [];
    const deliver = (): void => held.splice(0).forEach((message) => handler.receive(message));
    return {
      closed: (reason, refused) => {
        held.length = 0;
        handler.closed(reason, refused);
      },
      receive: (message) => {
        if (held.length === 0 && !active()) return handler.receive(message);
        if (held.push(message) === 1) timers.after(random.below(lagUs), deliver);
      },
    };
  }
  const [peer, storage] = [peerProtocol().name, storageProtocol().name];
  return {
    connect: (protocol, address, handler) => {
      const lagUs = { [peer]: LOG_LAG_US, [storage]: ANSWER_LAG_US }[protocol.name];
      return transport.connect(protocol, address, lagUs === undefined ? handler : lagging(handler, lagUs));
    },
    serve: (protocol, accept) =>
      transport.serve(
        protocol,
        protocol.name === peer ? (connection) => lagging(accept(connection), LOG_LAG_US) : accept,
      ),
  };
}
