import type { Caller, Identify } from './caller';
import type { SynodError } from '../errors';

/**
 * Encoding for the messages that are sent in one direction. Messages that are sent in the same event-loop turn are encoded together, as one
 * batch.
 */
export interface Codec<T> {
  encode(batch: readonly T[]): Uint8Array;
  /**
   * Decodes a batch of messages.
   * @throws {Error} if the bytes are invalid; the transport then closes the connection
   */
  decode(bytes: Uint8Array): T[];
}

/**
 * Message protocol between two nodes. The dialling node sends `Up` messages, and the accepting node sends `Down` messages. `name` is the
 * gRPC method path, `/package.Service/Method`.
 */
export interface Protocol<Up, Down> {
  readonly name: string;
  readonly up: Codec<Up>;
  readonly down: Codec<Down>;
  /** Maximum size of a message batch that the server accepts, in bytes. Defaults to the server's general message size limit. */
  readonly upBytesMax?: number;
  /** Whether the protocol shares no TCP connection with other protocols, so that its messages never wait behind theirs. */
  readonly travelsAlone?: true;
}

/** Bytes sent and received on a connection. */
export interface Traffic {
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** One end of a connection between two nodes. Messages arrive in order and at most once. If the connection breaks, the last messages may be lost. */
export interface Connection<Out> {
  /**
   * Adds a message to the queue. The transport collects all messages of one event-loop turn, and then sends them together. The caller must
   * not change the message after this call.
   * @returns false if the message was certainly not sent, because the connection is closed or its queue is full
   */
  send(message: Out): boolean;
  /** Bytes sent and received so far; undefined if the transport does not count them. */
  readonly traffic?: Traffic;
  /** Size of the encoded messages that wait for the other end to read; undefined if the transport does not count them. */
  readonly unsentBytes?: number;
  /**
   * Credentials of the node or client that opened the connection. Set only on the server side. In secure mode, a connection without
   * credentials is unauthenticated.
   */
  readonly caller?: Caller | undefined;
  /** Closes the connection. The peer's `closed` callback is called, but the local one is not. Repeated calls do nothing. */
  close(): void;
}

/** Callbacks for a connection's message and close events. They are never called synchronously from `connect` or `send`. */
export interface ConnectionHandler<In> {
  receive(message: In): void;
  /** Called again and again at the accepting end, while a batch is coming in, or while this node keeps it waiting for memory. */
  arriving?(): void;
  /**
   * Called once when the connection ends, unless the local side closed it with `close()`. No message arrives afterwards.
   * @param refused true if the remote machine refused the connection, because the service is not running there
   * @param rejection set if the peer could not authenticate the local side; in that case, the peer has handled none of the messages
   */
  closed(reason: string, refused?: boolean, rejection?: SynodError): void;
}

/** Interface to the network. A transport never reconnects by itself; the owner of the connection decides whether to connect again. */
export interface Transport {
  /**
   * Starts connecting to the node at `address` (`host:port`, or a `relayedAddress`), and returns immediately. Messages wait in a bounded
   * queue until the connection is open. If the node cannot be reached, the transport calls `closed`.
   * @param token access token to present to the other node
   */
  connect<Up, Down>(
    protocol: Protocol<Up, Down>,
    address: string,
    handler: ConnectionHandler<Down>,
    token?: string,
  ): Connection<Up>;
  /**
   * Accepts connections for one protocol.
   * @param accept called for each new connection; returns its callbacks
   * @param identify early check that rejects unauthenticated callers; the handler must still authorize each message
   */
  serve<Up, Down>(
    protocol: Protocol<Up, Down>,
    accept: (connection: Connection<Down>) => ConnectionHandler<Up>,
    identify?: Identify,
  ): void;
}
