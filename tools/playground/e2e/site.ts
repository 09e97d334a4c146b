import path from 'node:path';
import { builtProgram, LoggedProcess, WORKSPACE } from '@synod/harness';

export const FOLDER = path.join(WORKSPACE, 'dist/playground');

/** Starts `synod play` on a free port, with a command for the browser that fails. */
export async function servePlayground(): Promise<{ server: LoggedProcess; address: string }> {
  const server = new LoggedProcess('synod play', {
    program: builtProgram('cli'),
    flags: ['play', '--port', '0'],
    env: { BROWSER: 'false' },
  });
  const [address = ''] = /http\S+/.exec(await server.logged('The playground is at')) ?? [];
  return { server, address };
}
