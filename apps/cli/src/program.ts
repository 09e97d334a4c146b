import { RELEASE } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { Command, CommanderError, Help, type Option } from 'commander';
import { exitCodeOf, lineOf } from './failure';
import { refuseRepeats } from './repeated-options';
import { CONNECTION_OPTIONS } from './session';
import { colorsOf, SYNOD, type TextStream } from './terminal';
import { collectionCommand } from './collections/collection';
import { backupCommand } from './backup/backup';
import { completionCommand } from './commands/completion';
import { consoleCommand } from './commands/console';
import { doctorCommand } from './doctor/doctor';
import { hostCommand } from './host/host';
import { kvCommand } from './commands/kv';
import { lockCommand } from './commands/lock';
import { memberCommand } from './members/member';
import { mrCommand } from './jobs/mr';
import { namespaceCommand } from './commands/namespace';
import { playCommand } from './commands/play';
import { queueCommand } from './commands/queue';
import { serveCommand } from './serve/serve';
import { snapshotCommand } from './commands/snapshot';
import { sqlCommand } from './sql/sql';
import { topCommand } from './top/top';
import { usageCommand } from './usage/usage';
import { traceCommand } from './commands/trace';
import { txnCommand } from './commands/txn';
import { upCommand } from './commands/up';
import { watchCommand } from './commands/watch';
import { certsCommand } from './security/certs';
import { roleCommand } from './security/role';
import { tokenCommand } from './security/token';
import { userCommand } from './security/user';
import { disputesCommand } from './store/disputes';
import { locateCommand } from './store/locate';
import { movesCommand } from './store/moves';
import { nodeCommand } from './store/node';
import { settingsCommand } from './store/settings';
import { shardsCommand } from './store/shards';
import { statusCommand } from './store/status';
import { upgradeCommand } from './store/upgrade';

const HELP = 'Get help';

/** Words of other stores for the commands of `synod kv`. The parser suggests by spelling alone, and would answer `set` with `get`. */
const KV_SYNONYMS = new Map(
  Object.entries({ set: 'put', setnx: 'insert', delete: 'del', rm: 'del', list: 'scan', ls: 'scan', keys: 'scan' }),
);

/** Commands, grouped and ordered as in the help text. */
export const COMMANDS = {
  'Run a cluster': () => [upCommand(), hostCommand(), serveCommand()],
  'Look at a cluster': () => [
    statusCommand(),
    shardsCommand(),
    locateCommand(),
    topCommand(),
    usageCommand(),
    traceCommand(),
    consoleCommand(),
    doctorCommand(),
  ],
  'Operate the sharded store': () => [
    nodeCommand(),
    movesCommand(),
    disputesCommand(),
    settingsCommand(),
    upgradeCommand(),
  ],
  'Use the sharded store': () => [
    kvCommand(),
    collectionCommand(),
    txnCommand(),
    queueCommand(),
    namespaceCommand(),
    backupCommand(),
  ],
  'Run jobs': () => [mrCommand(), sqlCommand()],
  'Use the coordination store': () => [lockCommand(), watchCommand(), snapshotCommand()],
  'Operate the coordination service': () => [memberCommand()],
  'Secure a cluster': () => [certsCommand(), userCommand(), roleCommand(), tokenCommand()],
  [HELP]: () => [playCommand(), completionCommand()],
};

/** Output streams of a command. Tests pass their own streams. */
export interface Output {
  readonly stdout: TextStream & { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
}

/**
 * Runs the `synod` command with the given arguments. Prints an error as one line.
 * @returns the exit code: 0 for success, 1 for a failure, 2 for invalid arguments, 3 for a false condition
 */
export async function runProgram(args: readonly string[], { stdout, stderr }: Output): Promise<0 | 1 | 2 | 3> {
  const program = new Command('synod')
    .description('Coordination, sharded transactional storage and MapReduce in one system.')
    .version(RELEASE)
    // Without this, the parser would remove the -- between the options of `lock` and the command that it runs.
    .enablePositionalOptions()
    .addHelpText('after', `\nStart with "${SYNOD} up". Then try "${SYNOD} kv put greeting hello" in another terminal.`);
  for (const [group, commands] of Object.entries(COMMANDS)) {
    for (const command of commands()) program.addCommand(command.helpGroup(`${group}:`));
  }
  program.commandsGroup(`${HELP}:`).helpCommand('help [command]', 'Show how to use a command.');
  // Prevent the parser from printing its errors with a help text. The `catch` block below prints each error as one line.
  const silent = (): void => undefined;
  for (const command of everyCommand(program)) {
    const write = (text: string): void => void stdout.write(text);
    // `writeErr` receives only the help of a command that was called without one of its subcommands.
    command
      .exitOverride()
      .configureOutput({ writeOut: write, writeErr: write, outputError: silent })
      .configureHelp({ groupItems: connectionLast, styleTitle: colorsOf(stdout).bold });
    refuseRepeats(command);
  }
  try {
    await program.parseAsync(args, { from: 'user' });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError && (error.exitCode === 0 || error.code === 'commander.help')) return 0;
    const failure = error instanceof CommanderError ? new UsageError(usageText(error, args)) : error;
    stderr.write(lineOf(failure));
    return exitCodeOf(failure);
  }
}

/** Groups the items of a help text. The command's own options come first, then the shared connection options. */
function connectionLast<T extends Command | Option>(
  all: T[],
  visible: T[],
  groupOf: (item: T) => string,
): Map<string, T[]> {
  const groups = new Help().groupItems(all, visible, groupOf);
  const connection = groups.get(CONNECTION_OPTIONS);
  if (connection !== undefined) {
    groups.delete(CONNECTION_OPTIONS);
    groups.set(CONNECTION_OPTIONS, connection);
  }
  return groups;
}

function everyCommand(command: Command): Command[] {
  return [command, ...command.commands.flatMap(everyCommand)];
}

function usageText({ code, message }: CommanderError, [command, word = '']: readonly string[]): string {
  const meant = code === 'commander.unknownCommand' && command === 'kv' ? KV_SYNONYMS.get(word) : undefined;
  if (meant !== undefined) return `unknown command '${word}' (Did you mean ${meant}?); see --help`;
  // The parser repeats the surplus arguments, and one of them may be a password.
  const text = code === 'commander.excessArguments' ? message.replace(/(?<=but got \d+):.*/s, '') : message;
  return `${text.replace(/^error: /, '')}; see --help`;
}
