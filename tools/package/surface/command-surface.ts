import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { Command } from 'commander';
import { COMMANDS } from '../../../apps/cli/src/program';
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

/**
 * Returns the commands, arguments and flags that the help texts of a built checkout name, such as `synod kv put`, `synod kv put <2>`,
 * `synod kv put --ttl=` and `consensus --name`. A flag of `synod` that takes a value ends with `=`.
 */
export function commandsInHelp(checkout: string): string[] {
  const helpOf = (app: string, words: readonly string[]): string =>
    execFileSync(process.execPath, [path.join(checkout, 'dist/apps', app, 'main.js'), ...words, '--help'], {
      encoding: 'utf8',
    });
  const below = (words: readonly string[]): string[] => {
    const help = helpOf('cli', words);
    const name = ['synod', ...words].join(' ');
    const [usage = ''] = help.split('\n');
    const names = usage.endsWith('[command]') ? captures(help, /^ {2}(?!help )([a-z][\w|-]*)(?= [ <[])/gm) : [];
    const given = usage.match(/[<[](?!options|command\]$)[^\]>]+/g) ?? [];
    const flags = [...help.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( [<[])?/gm)].filter(
      ([, , long]) => long !== '--help' && long !== '--version',
    );
    return [
      name,
      ...given.map((_, index) => `${name} <${index + 1}>`),
      ...flags.flatMap(([, short, long, value]) => flagFacts(name, [short, long], value !== undefined)),
      ...names.flatMap((each) => each.split('|')).flatMap((each) => below([...words, each])),
    ];
  };
  return [...below([]), ...Object.keys(SERVICES).flatMap((service) => serviceFacts(service, helpOf(service, [])))];
}

/** Returns the `synod` command of this workspace. */
export function presentProgram(): Command {
  const program = new Command('synod');
  for (const command of Object.values(COMMANDS).flatMap((group) => group())) program.addCommand(command);
  return program;
}

/** Returns the facts of `commandsInHelp` for a command and its subcommands. Includes hidden ones, because they work too. */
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

/** Returns the flags of this workspace's services. */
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
  const lists = captures(help, /^ {2}(--[\w-]+(?:, --[\w-]+)*)/gm);
  return lists.flatMap((list) => flagFacts(service, list.split(', '), false));
}

function flagFacts(command: string, flags: readonly (string | undefined)[], takesValue: boolean): string[] {
  return flags.flatMap((flag) => (flag === undefined ? [] : [`${command} ${flag}${takesValue ? '=' : ''}`]));
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, found = '']) => found);
}
