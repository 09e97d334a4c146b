// @ts-check
// Keeps the download small. Each schema of Zod has methods that build every other kind of schema, so the bundler keeps all kinds.
// The services build their schemas when they load. If one begins to use a method of this list, no cluster starts in Chromium.
import { readFile } from 'node:fs/promises';
import ts from 'typescript';

const UNUSED_METHODS = [
  'and catch exactOptional nonoptional prefault readonly',
  'exactPartial keyof merge required safeExtend',
  'base64 base64url cidrv4 cidrv6 cuid cuid2 e164 email emoji guid ipv4 ipv6 jwt ksuid nanoid ulid url xid',
  'uuid uuidv4 uuidv6 uuidv7 date datetime duration time',
  'endsWith includes lowercase normalize slugify startsWith toLowerCase toUpperCase trim uppercase multipleOf step',
].flatMap((line) => line.split(' '));

/** @type {import('esbuild').Plugin} */
export const smallZod = {
  name: 'small-zod',
  setup(build) {
    build.onLoad({ filter: /node_modules.zod.v4.classic.schemas\.js$/ }, async ({ path: file }) => {
      const source = ts.createSourceFile(file, await readFile(file, 'utf8'), ts.ScriptTarget.Latest, true);
      return { contents: ts.createPrinter().printFile(ts.visitEachChild(source, withoutUnusedMethods, undefined)) };
    });
  },
};

/** @param {ts.Node} node @returns {ts.Node | undefined} */
function withoutUnusedMethods(node) {
  if (ts.isMethodDeclaration(node) && UNUSED_METHODS.includes(node.name.getText())) return undefined;
  return ts.visitEachChild(node, withoutUnusedMethods, undefined);
}
