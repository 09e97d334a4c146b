import { Command } from 'commander';
import { loadCommands } from '../../../apps/cli/src/program';
import { readConfig as consensus } from '../../../apps/consensus/src/config/config';
import { readConfig as master } from '../../../apps/mapreduce-master/src/config';
import { readConfig as worker } from '../../../apps/mapreduce-worker/src/config';
import { readConfig as storage } from '../../../apps/storage-shard/src/node/config';
import { readConfig as coordinator } from '../../../apps/txn-coordinator/src/config';
import { type ConfigSources, InfoRequested } from '../../../libs/service/service-kit/src/config';

const SERVICES: Readonly<Record<string, (sources: ConfigSources) => unknown>> = {
  consensus,
  'storage-shard': storage,
  'txn-coordinator': coordinator,
  'mapreduce-master': master,
  'mapreduce-worker': worker,
};

/** Returns the `synod` command of this workspace. */
export async function presentProgram(): Promise<Command> {
  const program = new Command('synod');
  for (const command of await loadCommands()) program.addCommand(command);
  return program;
}

/**
 * Returns the names, arguments and flags of a command and its subcommands, such as `synod kv put`, `synod kv put <2>` and
 * `synod kv put --ttl=`. A flag that takes a value ends with `=`. Includes hidden ones, because they work too.
 */
export function commandsOf(command: Command, name: string = command.name()): string[] {
  return [
    name,
    ...command.registeredArguments.map((_, index) => `${name} <${index + 1}>`),
    ...command.options.flatMap((each) => flagFacts(name, [each.short, each.long], each.required || each.optional)),
    ...command.commands.flatMap((child) =>
      [child.name(), ...child.aliases()].flatMap((each) => commandsOf(child, `${name} ${each}`)),
    ),
  ];
}

/** Returns the flags of this workspace's services, such as `consensus --name`. */
export function presentServiceFlags(): string[] {
  return Object.entries(SERVICES).flatMap(([service, readConfig]) => {
    try {
      readConfig({ argv: ['--help'], env: {} });
    } catch (error) {
      if (error instanceof InfoRequested) return serviceFacts(service, error.text);
      throw error;
    }
    throw new Error(`${service} --help gave no help`);
  });
}

function serviceFacts(service: string, help: string): string[] {
  const lists = help.match(/(?<=^ {2})--[\w-]+(?:, --[\w-]+)*/gm) ?? [];
  return lists.flatMap((list) => flagFacts(service, list.split(', '), false));
}

function flagFacts(command: string, flags: readonly (string | undefined)[], takesValue: boolean): string[] {
  return flags.flatMap((flag) => (flag === undefined ? [] : [`${command} ${flag}${takesValue ? '=' : ''}`]));
}
