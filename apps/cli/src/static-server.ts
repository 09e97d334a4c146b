import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import path from 'node:path';

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};

/**
 * Returns an HTTP server for the files of a small folder without subfolders. The files are read once, here, so no request can reach
 * another file.
 */
export function staticServer(folder: string): Server {
  if (!existsSync(folder)) throw new Error(`${folder} is missing; install the package again`);
  const files = new Map(readdirSync(folder).map((name) => [`/${name}`, readFileSync(path.join(folder, name))]));
  return createServer(({ url = '' }, response) => {
    const name = url.replace(/\?.*/s, '').replace(/^\/$/, '/index.html');
    const file = files.get(name);
    if (file === undefined) return void response.writeHead(404, { 'content-type': 'text/plain' }).end('not found\n');
    response
      .writeHead(200, { 'content-type': CONTENT_TYPES[path.extname(name)] ?? 'application/octet-stream' })
      .end(file);
  });
}
