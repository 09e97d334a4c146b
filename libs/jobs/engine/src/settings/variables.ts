const PROXY_VARIABLES = ['HTTP_PROXY', 'HTTPS_PROXY', 'ALL_PROXY', 'NO_PROXY'];

/** Environment variables that a worker passes on to jobs, unless its operator names others. They describe the machine's place and network. */
export const PASSED_VARIABLES: readonly string[] = [
  'TZ',
  'NODE_EXTRA_CA_CERTS',
  'NODE_USE_ENV_PROXY',
  ...PROXY_VARIABLES,
  ...PROXY_VARIABLES.map((name) => name.toLowerCase()),
];

/** Returns the environment of user code: `PATH`, and those of the named variables that are set. */
export function passedVariables(names: readonly string[], all: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(all).filter(([name]) => name === 'PATH' || names.includes(name)));
}
