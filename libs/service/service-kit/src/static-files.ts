import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};

/** Returns the file for the URL of a request; undefined if there is none. */
export type StaticFiles = (url: string) => { readonly type: string; readonly body: Buffer } | undefined;

/** Reads the files of a small folder without subfolders. The files are read once, here, so no request can reach another file. */
export function readStaticFiles(folder: string): StaticFiles {
  if (!existsSync(folder)) throw new Error(`${folder} is missing; install the package again`);
  const files = new Map(
    readdirSync(folder).map((name) => [
      `/${name}`,
      {
        type: CONTENT_TYPES[path.extname(name)] ?? 'application/octet-stream',
        body: readFileSync(path.join(folder, name)),
      },
    ]),
  );
  return (url) => files.get(url.replace(/\?.*/s, '').replace(/^\/$/, '/index.html'));
}
