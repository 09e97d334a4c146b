/** Variables with the identity of a client. */
const CLIENT_VARIABLES = ['SYNOD_CERTS_DIR', 'SYNOD_USER', 'SYNOD_PASSWORD', 'SYNOD_TOKEN', 'SYNOD_CREDENTIALS'];

/**
 * Returns the environment for nodes: the launcher's variables without the identity of a client. Nodes need no secrets of users, and an
 * inherited SYNOD_CERTS_DIR would put a plain cluster into secure mode.
 */
export function nodeEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !CLIENT_VARIABLES.includes(name)));
}
