import { RELEASE } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { Command, CommanderError, Help, type Option } from 'commander';
import { exitCodeOf, lineOf } from './failure';
import { refuseRepeats } from './repeated-options';
import { CONNECTION_OPTIONS } from './session';
import { colorsOf, SYNOD, type TextStream } from './terminal';

const HELP = 'Get help';

/** Words of other stores for the commands of `synod kv`. The parser suggests by spelling alone, and would answer `set` with `get`. */
const KV_SYNONYMS = new Map(
  Object.entries({ set: 'put', setnx: 'insert', delete: 'del', rm: 'del', list: 'scan', ls: 'scan', keys: 'scan' }),
);

/** Commands, grouped and ordered as in the help text. Each is loaded on demand, so that one command does not pay for the libraries of all. */
const COMMANDS: Readonly<Record<string, Readonly<Record<string, () => Promise<Command>>>>> = {
  'Run a cluster': {
    up: async () => (await import('./commands/up.js')).upCommand(),
    host: async () => (await import('./host/host.js')).hostCommand(),
    serve: async () => (await import('./serve/serve.js')).serveCommand(),
  },
  'Look at a cluster': {
    status: async () => (await import('./store/status.js')).statusCommand(),
    shards: async () => (await import('./store/shards.js')).shardsCommand(),
    locate: async () => (await import('./store/locate.js')).locateCommand(),
    top: async () => (await import('./top/top.js')).topCommand(),
    usage: async () => (await import('./usage/usage.js')).usageCommand(),
    trace: async () => (await import('./commands/trace.js')).traceCommand(),
    console: async () => (await import('./commands/console.js')).consoleCommand(),
    doctor: async () => (await import('./doctor/doctor.js')).doctorCommand(),
  },
  'Operate the sharded store': {
    node: async () => (await import('./store/node.js')).nodeCommand(),
    moves: async () => (await import('./store/moves.js')).movesCommand(),
    disputes: async () => (await import('./store/disputes.js')).disputesCommand(),
    settings: async () => (await import('./store/settings.js')).settingsCommand(),
    upgrade: async () => (await import('./store/upgrade.js')).upgradeCommand(),
  },
  'Use the sharded store': {
    kv: async () => (await import('./commands/kv.js')).kvCommand(),
    collection: async () => (await import('./collections/collection.js')).collectionCommand(),
    txn: async () => (await import('./commands/txn.js')).txnCommand(),
    queue: async () => (await import('./commands/queue.js')).queueCommand(),
    namespace: async () => (await import('./commands/namespace.js')).namespaceCommand(),
    backup: async () => (await import('./backup/backup.js')).backupCommand(),
  },
  'Run jobs': {
    mr: async () => (await import('./jobs/mr.js')).mrCommand(),
    sql: async () => (await import('./sql/sql.js')).sqlCommand(),
  },
  'Use the coordination store': {
    lock: async () => (await import('./commands/lock.js')).lockCommand(),
    watch: async () => (await import('./commands/watch.js')).watchCommand(),
    snapshot: async () => (await import('./commands/snapshot.js')).snapshotCommand(),
  },
  'Operate the coordination service': {
    member: async () => (await import('./members/member.js')).memberCommand(),
  },
  'Secure a cluster': {
    certs: async () => (await import('./security/certs.js')).certsCommand(),
    user: async () => (await import('./security/user.js')).userCommand(),
    role: async () => (await import('./security/role.js')).roleCommand(),
    token: async () => (await import('./security/token.js')).tokenCommand(),
  },
  [HELP]: {
    play: async () => (await import('./commands/play.js')).playCommand(),
    completion: async () => (await import('./commands/completion.js')).completionCommand(),
  },
};

/** Loads the command with the given name. Loads all commands if none has that name, or if that command describes the others. */
export async function loadCommands(wanted?: string): Promise<Command[]> {
  const all = Object.entries(COMMANDS).flatMap(([group, commands]) =>
    Object.entries(commands).map(([name, load]) => ({ group, name, load })),
  );
  const named = all.filter(({ name }) => name === wanted && name !== 'completion');
  const loading = (named.length > 0 ? named : all).map(async ({ group, load }) =>
    (await load()).helpGroup(`${group}:`),
  );
  return Promise.all(loading);
}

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
  for (const command of await loadCommands(args[0])) program.addCommand(command);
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
