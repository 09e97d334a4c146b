import { createServer, type Server } from 'node:http';
import { readStaticFiles } from '@synod/service-kit';

/** Returns an HTTP server for the files of a small folder without subfolders. */
export function staticServer(folder: string): Server {
  const fileAt = readStaticFiles(folder);
  return createServer(({ url = '' }, response) => {
    const file = fileAt(url);
    if (file === undefined) {
      response.writeHead(404, { 'content-type': 'text/plain' }).end('not found\n');
      return;
    }
    response.writeHead(200, { 'content-type': file.type }).end(file.body);
  });
}
