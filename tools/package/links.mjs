// @ts-check
// The pages of the package are those of the repository, where they also link to source files.
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const RELATIVE_LINK = /(!?)\[([^\]]*)\]\((?![a-z]+:)([^)\s#]+)[^)]*\)/g;

/**
 * Replaces each link to a file that the package lacks with its text and the file's path in the repository. Removes such a picture.
 * @param {string} folder root of the package
 */
export function unlinkMissingFiles(folder) {
  for (const page of globSync('**/*.md', { cwd: folder })) {
    const file = path.join(folder, page);
    /** @type {(link: string, picture: string, text: string, target: string) => string} */
    const replace = (link, picture, text, target) => {
      const fromRoot = path.join(path.dirname(page), target);
      if (existsSync(path.join(folder, fromRoot))) return link;
      if (picture !== '') return '';
      return text.includes(fromRoot) ? text : `${text} (\`${fromRoot}\`)`;
    };
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(RELATIVE_LINK, replace));
  }
}
