import { Command } from 'commander';
import { serviceDefinition } from '@synod/messages';
import { readStoreState, type StoreState } from '@synod/metadata';
import { type EndpointOptions, withClient, withEndpoints } from '../session';

/** Methods that change the nodes and settings of the store. */
export const ADMIN = serviceDefinition('synod.consensus.v1.StoreAdmin');

export interface ViewOptions extends EndpointOptions {
  readonly json?: boolean;
}

/** Returns a command with the connection options and `--json`. */
export function viewCommand(name: string, description: string): Command {
  return withEndpoints(new Command(name)).description(description).option('--json', 'one JSON object');
}

export function fetchStore(options: EndpointOptions): Promise<StoreState> {
  return withClient(options, ({ coordination }) => readStoreState(coordination));
}

/** Prints `data` with `--json`, and `text` otherwise. */
export function show({ json }: ViewOptions, data: object, text: string): void {
  process.stdout.write(json === true ? `${JSON.stringify(data)}\n` : text);
}
