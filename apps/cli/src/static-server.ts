import { createServer, type Server } from 'node:http';
import { isOwnHost } from '@synod/rpc';
import { readStaticFiles } from '@synod/service-kit';

/** Returns an HTTP server for the files of a small folder without subfolders. */
export function staticServer(folder: string): Server {
  const fileAt = readStaticFiles(folder);
  return createServer(({ url = '', headers }, response) => {
    if (!isOwnHost(headers.host)) {
      response.writeHead(421, { 'content-type': 'text/plain' }).end('use localhost or an IP address\n');
      return;
    }
    const file = fileAt(url);
    if (file === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain' }).end('not found\n');
      return;
    }
    response.writeHead(200, { 'content-type': file.type }).end(file.body);
  });
}
