import { execFileSync } from 'node:child_process';
import { callsWithoutExample, examplesIn, uncommented } from './doc-comments';
import { brokenExamples, exampleFiles } from './example-project';

/** Methods that the user writes, and Synod calls. */
const CALLBACKS = ['CollectionDeclaration.derive', 'PlainJob.map'];

describe('the public modules', () => {
  // Jest cannot load a script that uses `import.meta`.
  const script = "import('./modules.mjs').then(({ publicModules }) => console.log(JSON.stringify(publicModules())))";
  const json = execFileSync(process.execPath, ['-e', script], {
    cwd: __dirname,
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  const modules = Object.entries(JSON.parse(json) as Record<string, string>);

  it.each(modules)('every export and member of %s has a comment', (_, declarations) => {
    expect(uncommented(declarations)).toEqual([]);
  });

  it.each(modules)('every call of %s has an example', (name, declarations) => {
    const lacking = callsWithoutExample(declarations).filter((call) => !CALLBACKS.includes(call));
    // Another library calls the methods of an adapter.
    const isAdapter = !/^synod(\/jobs|\/testing)?$/.test(name);
    expect(lacking.filter((call) => !(isAdapter && call.includes('.')))).toEqual([]);
    expect(examplesIn(declarations)).not.toEqual([]);
  });
});

describe('the checks', () => {
  const declarations = `
    /** Box. */
    export interface Box<T extends { size: number }> {
      /**
       * Opens it.
       * \`\`\`ts
       * const box: Box = open(users);
       * console.log(box.lid); // red
       * \`\`\`
       */
      open(options: { fast: boolean }): void;
      /** Closes it. */
      close(): void;
      /** Lid. */
      readonly lid: { color: string };
      readonly 'synod.box': true;
    }
    export declare function open(): void;`.replaceAll(/^ +/gm, '');

  it('find a missing comment, also in a nested type', () => {
    expect(uncommented(declarations)).toEqual(['Box.lid.color', 'open']);
  });

  it('find a call without an example', () => {
    expect(callsWithoutExample(declarations)).toEqual(['Box.close', 'open']);
  });

  const files = exampleFiles('box', examplesIn(declarations), { boxes: declarations });

  it('import the names that an example uses, and does not declare', () => {
    expect(files[0]?.source.match(/^import .*/gm)).toEqual([
      "import type { Box } from 'boxes';",
      "import { open } from 'boxes';",
      "import { users } from './example-setup.mts';",
    ]);
  });

  it('find an example that fails, prints something else, or did not run', () => {
    const file = files[0]?.file ?? '';
    expect(brokenExamples(files, [{ file, printed: ['first', 'red'] }])).toEqual([]);
    for (const outcomes of [[{ file, printed: ['blue'] }], [{ file, printed: ['red'], error: 'boom' }], []])
      expect(brokenExamples(files, outcomes)).toHaveLength(1);
  });
});
