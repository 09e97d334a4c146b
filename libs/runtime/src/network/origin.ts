// The origin of a request says for whom it is sent. It serves the accounts and the logs, and never grants a right.
//
//   APPLICATION                        from a client, whose user the node knows from the connection
//   APPLICATION <tab> "USER"           from a node that works for a client
//   APPLICATION <tab> "USER" <tab> Q   from a node that reads a part of the query Q
//
// A batch with the operations of several callers has one line for each operation.
import type { Caller } from './caller';

export interface Origin {
  readonly application: string;
  readonly user: string;
  /** Shape of the query that the request is a part of; empty if there is none. */
  readonly partOf: string;
}

/** Header by which a gRPC call names its application. */
export const APPLICATION_HEADER = 'synod-application';
export const APPLICATION_NAME = /^[^\p{Cc}\p{Cs}]{1,64}$/u;
export const APPLICATION_WANTED = 'a text of 1 to 64 characters, without control characters';

/** Roles whose nodes work for users. A worker is not among them, because it runs the code of jobs. */
const FORWARDERS = ['storage-shard', 'txn-coordinator'];
const ORIGIN_LENGTH_MAX = 256 << 10;

/** Returns the origin that a node may believe. Invariant `nobody-pays-for-another`: a user can name only their application. */
export function verifiedOrigin(caller: Caller | undefined, given = ''): string {
  const { user, token, commonName, node } = caller ?? {};
  const mayForward = (user ?? token ?? commonName) === undefined && (!node || FORWARDERS.includes(node.role));
  return mayForward && given.length <= ORIGIN_LENGTH_MAX ? given : originText(given, user);
}

/** Returns the origin of a gRPC call that a guard has admitted. */
export function originOfCall(call: Caller & { metadata(key: string): string | undefined }): string {
  return originText(call.metadata(APPLICATION_HEADER) ?? '', call.user);
}

export function originOfPart(origin: string, shape: string): string {
  const [application, user = ''] = origin.split('\t', 2);
  return `${application}\t${user}\t${shape}`;
}

/** Returns the origin of a batch from those of its operations. */
export function originOfBatch(origins: readonly (string | undefined)[]): string | undefined {
  return origins.every((origin) => origin === origins[0]) ? origins[0] : origins.join('\n');
}

/** Reads the first line of an origin. A malformed part counts as empty. */
export function parseOrigin(text: string): Origin {
  const [line = ''] = text.split('\n', 1);
  const [application = '', user = '', partOf = ''] = line.split('\t', 3);
  return { application: validName(application), user: user && unquoted(user), partOf };
}

function originText(application: string, user: string | undefined): string {
  return user === undefined ? validName(application) : `${validName(application)}\t${JSON.stringify(user)}`;
}

function validName(application: string): string {
  return APPLICATION_NAME.test(application) ? application : '';
}

function unquoted(json: string): string {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'string' ? value : '';
  } catch {
    return '';
  }
}
