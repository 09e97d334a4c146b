import type { Command } from 'commander';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

interface Word {
  readonly text: string;
  readonly description: string;
}

/** Shell completions for one command. */
interface Place {
  /** Subcommand path after `synod`, with a leading space, such as ` kv get`. */
  readonly path: string;
  /** Subcommands, or the allowed values of an argument. */
  readonly names: readonly Word[];
  readonly options: readonly Word[];
}

/**
 * Returns a shell completion script for the commands and options of `program`. The script embeds all completions, because starting Node on
 * every Tab press would be slow.
 */
export function completionScript(program: Command, shell: Shell): string {
  const places = placesBelow(program, '');
  return { bash, zsh, fish }[shell](places);
}

function placesBelow(command: Command, path: string): Place[] {
  const subcommands = command.commands.map((child) => ({
    text: child.name(),
    description: child.summary() || child.description(),
  }));
  const values = command.registeredArguments.flatMap(({ argChoices }) => argChoices ?? []);
  const options = command.options.map(({ long, description }) => ({ text: long ?? '', description }));
  const names = [...subcommands, ...values.map((text) => ({ text, description: '' }))];
  return [
    { path, names, options: [...options, { text: '--help', description: 'display help for command' }] },
    ...command.commands.flatMap((child) => placesBelow(child, `${path} ${child.name()}`)),
  ];
}

/** Returns shell patterns that match the subcommands of `synod`. The completion script uses them to find the subcommand being typed. */
function commandPatterns(places: readonly Place[], separator: string): string {
  return places
    .filter(({ path }) => path !== '')
    .map(({ path }) => `"${path}"`)
    .join(separator);
}

function bash(places: readonly Place[]): string {
  const words = (all: readonly Word[]): string => all.map(({ text }) => text).join(' ');
  const cases = places.map(
    ({ path, names, options }) => `    "${path}") names="${words(names)}" options="${words(options)}" ;;`,
  );
  return `# Completes "synod" in bash. To use it, add this line to ~/.bashrc: source <(synod completion bash)
_synod() {
  local word="\${COMP_WORDS[COMP_CWORD]}" command="" next names="" options=""
  for next in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$command $next" in
      ${commandPatterns(places, ' | ')}) command="$command $next" ;;
    esac
  done
  case "$command" in
${cases.join('\n')}
  esac
  if [[ $word == -* ]]; then names="$options"; fi
  COMPREPLY=($(compgen -W "$names" -- "$word"))
}
complete -o default -F _synod synod
`;
}

function zsh(places: readonly Place[]): string {
  const words = (all: readonly Word[]): string =>
    all.map(({ text, description }) => quoted(description === '' ? text : `${text}:${description}`)).join(' ');
  const cases = places.map(
    ({ path, names, options }) => `    "${path}") names=(${words(names)}) options=(${words(options)}) ;;`,
  );
  return `#compdef synod
# Completes "synod" in zsh. To use it, add this line to ~/.zshrc, below compinit: source <(synod completion zsh)
_synod() {
  local command="" next
  local -a names options
  for next in "\${(@)words[2,CURRENT-1]}"; do
    case "$command $next" in
      ${commandPatterns(places, ' | ')}) command="$command $next" ;;
    esac
  done
  case "$command" in
${cases.join('\n')}
  esac
  if [[ \${words[CURRENT]} == -* ]]; then _describe option options
  elif (( \${#names} )); then _describe command names
  else _files
  fi
}
compdef _synod synod
`;
}

function fish(places: readonly Place[]): string {
  const lines = places.flatMap(({ path, names, options }) => {
    const complete = `complete -c synod -n '__synod_at "${path}"'`;
    return [
      ...names.map(({ text, description }) => `${complete} -f -a ${text} -d ${quoted(description)}`),
      ...options.map(({ text, description }) => `${complete} -l ${text.slice(2)} -d ${quoted(description)}`),
    ];
  });
  return `# Completes "synod" in fish. To use it: synod completion fish > ~/.config/fish/completions/synod.fish
function __synod_at
  set -l command ""
  for next in (commandline -opc)[2..]
    switch "$command $next"
      case ${commandPatterns(places, ' ')}
        set command "$command $next"
    end
  end
  test "$command" = "$argv[1]"
end
${lines.join('\n')}
`;
}

/** Quotes text for a shell. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
