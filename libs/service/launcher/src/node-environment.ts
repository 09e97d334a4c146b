/** Environment variables that contain a client's credentials. */
const CLIENT_VARIABLES = ['SYNOD_CERTS_DIR', 'SYNOD_USER', 'SYNOD_PASSWORD', 'SYNOD_TOKEN', 'SYNOD_CREDENTIALS'];

/**
 * Returns the environment for node processes: the launcher's variables without the client credentials. Nodes do not need users' secrets.
 * Also, an inherited SYNOD_CERTS_DIR would turn on secure mode by accident.
 */
export function nodeEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !CLIENT_VARIABLES.includes(name)));
}
