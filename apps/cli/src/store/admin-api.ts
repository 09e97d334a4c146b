import { Command } from 'commander';
import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { type EtcdCoordination, readStoreState, type StoreState } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { type EndpointOptions, withClient, withEndpoints } from '../session';

/** Methods that change the nodes and settings of the store. */
export const ADMIN = serviceDefinition('synod.consensus.v1.StoreAdmin');

/**
 * Calls a method of the admin service on a consensus member. If the request is rejected, the error message leaves out the member's address,
 * because every member would reject the request.
 */
export async function order<Request extends MessageShape, Response extends MessageShape>(
  coordination: EtcdCoordination,
  method: MethodDefinition<Request, Response>,
  request: Request['input'],
): Promise<Response['output']> {
  try {
    return await coordination.write(method, request);
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    if (error.kind === 'permission-denied')
      throw new SynodError(error.kind, 'permission denied: changing the store needs the right --operate', {
        cause: error,
      });
    const isRefusal = ['failed-precondition', 'invalid-argument', 'not-found'].includes(error.kind);
    throw isRefusal ? new SynodError(error.kind, statusOf(error)?.details ?? error.message, { cause: error }) : error;
  }
}

export interface ViewOptions extends EndpointOptions {
  readonly json?: boolean;
}

/** Returns a command with the connection options and `--json`. */
export function viewCommand(name: string, description: string): Command {
  return withEndpoints(new Command(name)).description(description).option('--json', 'one JSON object');
}

export function fetchStore(options: EndpointOptions): Promise<StoreState> {
  return withClient(options, ({ etcd }) => readStoreState(etcd));
}

/** Prints `data` as JSON if `--json` is set, and prints `text` otherwise. */
export function show({ json }: ViewOptions, data: object, text: string): void {
  process.stdout.write(json === true ? `${JSON.stringify(data)}\n` : text);
}
