// @ts-check
// File names and form of the pages of the API reference.
import path from 'node:path';
import { DeclarationReflection, ReflectionKind } from 'typedoc';
import { MarkdownTheme, MemberRouter } from 'typedoc-plugin-markdown';

/** Puts the pages of a module into one folder, so that a link needs only the name of an export. */
export class FlatRouter extends MemberRouter {
  /**
   * @override
   * @param {import('typedoc').Reflection} reflection
   */
  getIdealBaseName(reflection) {
    const isModule = reflection.kindOf(ReflectionKind.Module);
    const module = isModule ? reflection : reflection.parent;
    return `${path.basename(module?.name ?? '')}/${isModule ? 'README' : reflection.name}`;
  }
}

/**
 * Gives the type aliases of each module one page, `types.md`. Most are a line long, and would bury the calls in the module's index.
 * @param {import('typedoc').ProjectReflection} project
 */
export function gatherAliases(project) {
  for (const module of project.children ?? []) {
    const aliases = module.getChildrenByKind(ReflectionKind.TypeAlias);
    if (aliases.length === 0) continue;
    const page = new DeclarationReflection('types', ReflectionKind.Namespace, module);
    project.registerReflection(page, undefined, undefined);
    module.addChild(page);
    for (const alias of aliases) {
      module.removeChild(alias);
      alias.parent = page;
      page.addChild(alias);
    }
  }
}

/** Shows a call as its signature and its comment. The usual theme repeats each type of the signature in a section of its own. */
export class CompactTheme extends MarkdownTheme {
  /**
   * @override
   * @param {Parameters<MarkdownTheme['getRenderContext']>[0]} page
   */
  getRenderContext(page) {
    const context = super.getRenderContext(page);
    const { partials, helpers } = context;
    partials.inheritance = () => '';
    partials.signatureReturns = ({ parameters = [], comment }) => {
      const notes = parameters.flatMap(({ name, comment: own }) =>
        own ? [{ label: `\`${name}\``, parts: own.summary }] : [],
      );
      const result = comment?.getTag('@returns');
      if (result) notes.push({ label: 'Result', parts: result.content });
      return notes
        .map(({ label, parts }) => `- ${label}: ${helpers.getCommentParts(parts).replaceAll('\n', '\n  ')}`)
        .join('\n');
    };
    return context;
  }
}
