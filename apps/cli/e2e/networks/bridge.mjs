// @ts-check
// Leads from socket files to TCP ports, so that a test reaches chosen ports of another network namespace. Arguments: FILE=HOST:PORT…
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

for (const route of process.argv.slice(2)) {
  const [path, host, port] = route.split(/[=:]/);
  const server = createServer((near) => {
    const far = connect({ host, port: Number(port), noDelay: true }).on('error', () => near.destroy());
    near.on('error', () => far.destroy());
    near.pipe(far).pipe(near);
  });
  await once(server.listen({ path }), 'listening');
}
process.stdout.write('bridging\n');
