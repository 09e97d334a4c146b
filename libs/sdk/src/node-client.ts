import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import type { NodeRegistration } from '@synod/metadata';
import { type Channels, SynodError } from '@synod/runtime';

const NODE = serviceDefinition('synod.node.v1.Node');
const DEADLINE_MS = 3_000;

export type NodeAddress = Pick<NodeRegistration, 'service' | 'nodeId' | 'address'>;

export interface NodeClientOptions {
  readonly channels: Channels;
  /** Whether the cluster is secure. In an insecure cluster, only consensus members authenticate users, so only they receive the token. */
  readonly secure: boolean;
  /** Returns the caller's current token. Absent if the caller authenticates with a certificate, or if the cluster has no users. */
  readonly token?: () => string | undefined;
  /**
   * Returns the running nodes. In a secure cluster, the client sends calls for a worker through one of the MapReduce masters in this list.
   */
  readonly nodes: () => readonly NodeAddress[];
  /** Time limit for the answer of one node. */
  readonly deadlineMs?: number;
}

export interface LogLine {
  readonly timeMs: number;
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

/**
 * Client that queries individual nodes for their logs, health and settings. Each method throws a `SynodError` if the node does not answer
 * or rejects the caller.
 */
export class NodeClient {
  constructor(private readonly options: NodeClientOptions) {}

  /** Returns the newest lines of a node's log, oldest first. Needs the role root. */
  async log(node: NodeAddress, limit = 0): Promise<LogLine[]> {
    const { lines } = await this.call(node, NODE.GetLog, { limit });
    return lines.map(({ timeMs, level, message, fields }) => ({
      timeMs: Number(timeMs),
      level,
      message,
      fields: Object.fromEntries(fields.map(({ name, value }) => [name, value])),
    }));
  }

  /** Returns the release of a node, and its settings without secrets. Needs the role root. */
  async settings(node: NodeAddress): Promise<{ release: string; settings: Record<string, unknown> }> {
    const { release, settings } = await this.call(node, NODE.GetSettings, {});
    return { release, settings: Object.fromEntries(settings.map(({ name, value }) => [name, JSON.parse(value)])) };
  }

  /** Calls a read-only unary method on one node. */
  async call<Request extends MessageShape & { input: object }, Response extends MessageShape>(
    node: NodeAddress,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Response['output']> {
    const { secure, nodes } = this.options;
    if (!secure || node.service !== 'mapreduce-worker') return this.callAt(node, method, request, headers);
    let failure: unknown = new SynodError('unavailable', `no master runs, and only a master can ask ${node.nodeId}`);
    for (const master of nodes().filter(({ service }) => service === 'mapreduce-master')) {
      try {
        return await this.callAt(master, method, { ...request, worker: node.nodeId }, headers);
      } catch (error) {
        if (error instanceof SynodError && error.kind === 'permission-denied') throw error;
        failure = error;
      }
    }
    throw failure;
  }

  private callAt<Request extends MessageShape, Response extends MessageShape>(
    { service, address }: NodeAddress,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    headers: Readonly<Record<string, string>>,
  ): Promise<Response['output']> {
    const { channels, secure, deadlineMs = DEADLINE_MS } = this.options;
    const token = secure || service === 'consensus' ? this.options.token?.() : undefined;
    const metadata = token === undefined ? headers : { ...headers, token };
    return channels.callUnary(address, method, request, {
      deadlineMs,
      idempotent: true,
      metadata,
      serverRole: service,
    });
  }
}
