import { serviceDefinition, type MessageShape, type MethodDefinition } from '@synod/messages';
import { nodeKey } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';
import { Broken } from '../broken';
import { type Certificate, simulatedChannels } from '../simulated-calls';
import type { Tally, Workload } from '../workload/workload';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const KV = serviceDefinition('etcdserverpb.KV');
const { Resolve } = serviceDefinition('synod.consensus.v1.Access');

const ROOT: Certificate = { commonName: 'root' };
const STORAGE: Certificate = { node: { role: 'storage-shard', nodeId: 's1' } };
const WORKER: Certificate = { node: { role: 'mapreduce-worker', nodeId: 'w1' } };
const CALL_MS = 2_000;
const key = Buffer.from('k');

/**
 * Workload that adds and removes users. After each change, it checks that a random member correctly accepts or rejects the user. Client 0
 * acts as an intruder, with a worker's private key or with no credentials.
 */
export class ShortLivedUsers implements Workload<NodePorts> {
  readonly name = 'short-lived-users';
  readonly clients = 4;
  private users = 0;

  constructor(
    private readonly addresses: readonly string[],
    private readonly tally: Tally,
  ) {}

  step(ports: NodePorts, client: number): Promise<void> {
    return client === 0 ? this.intrude(ports) : this.live(ports, `user-${++this.users}`);
  }

  /** Returns no verdicts, because each answer is checked when it arrives. */
  check(): [] {
    return [];
  }

  private async intrude(ports: NodePorts): Promise<void> {
    const answers = await Promise.all(
      [WORKER, {}].flatMap((intruder) => [
        this.call(ports, intruder, KV.Range, { key, serializable: true }),
        this.call(ports, intruder, KV.DeleteRange, { key: nodeKey('storage-shard', 's1') }),
        this.call(ports, intruder, AUTH.UserAdd, { name: 'root', options: { noPassword: true } }),
      ]),
    );
    if (!answers.every(failed)) throw new Broken('history', 'secure-is-never-open', 'an intruder was served');
  }

  /**
   * Creates a user, grants it a role and deletes it. Checks the user's access after each step. Stops if a step fails, because the user's
   * state is then unknown.
   */
  private async live(ports: NodePorts, name: string): Promise<void> {
    if (failed(await this.call(ports, ROOT, AUTH.UserAdd, { name, options: { noPassword: true } }))) return;
    await this.expect(ports, name, 'refused');
    if (failed(await this.call(ports, ROOT, AUTH.UserGrantRole, { user: name, role: 'root' }))) return;
    await this.expect(ports, name, 'admitted');
    if (failed(await this.call(ports, ROOT, AUTH.UserDelete, { name }))) return;
    await this.expect(ports, name, 'refused');
  }

  private async expect(ports: NodePorts, name: string, expected: 'admitted' | 'refused'): Promise<void> {
    const [resolved, put] = await Promise.all([
      this.call(ports, STORAGE, Resolve, { certifiedUser: name }),
      this.call(ports, { commonName: name }, KV.Put, { key }),
    ]);
    if (!failed(resolved) && resolved.root !== (expected === 'admitted')) {
      throw new Broken('history', 'resolved-rights-are-current', `${name} should be ${expected}`);
    }
    const refused = failed(put) && ['unauthenticated', 'permission-denied', 'invalid-argument'].includes(put.kind);
    if (expected === 'admitted' ? refused : !failed(put)) {
      throw new Broken('history', 'permissions-as-of-apply', `the put of ${name} should be ${expected}`);
    }
  }

  /** Calls a random member. Returns the response or the error. */
  private async call<Request extends MessageShape, Response extends MessageShape>(
    ports: NodePorts,
    certificate: Certificate,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output'] | SynodError> {
    const address = this.addresses[ports.random.below(this.addresses.length)] ?? '';
    try {
      const response = await simulatedChannels(ports, certificate).callUnary(address, method, request, {
        deadlineMs: CALL_MS,
      });
      this.tally.acknowledged++;
      return response;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.tally[error.kind === 'outcome-unknown' ? 'unknown' : 'failed']++;
      return error;
    }
  }
}

function failed(answer: unknown): answer is SynodError {
  return answer instanceof SynodError;
}
