// The only entrance to the search for a schema's input. Programs of release 0.4.0 rely on the search, so it stays, and gains no further rule.
// A handle with `derive` never comes here. See decision 0089.
import type { RecordSchema } from '../../api/collections';
import type { Path } from '../../schema/paths';
import type { Stripped, Verdict } from '../../schema/update';
import type { Trial } from '../../schema/validation';
import { removedOnPurpose } from './restoration';
import { search, type Update } from './search';

/**
 * Returns the result of the search if the schema needs it; undefined if the verdict of the plain check stands.
 * @param warn gets a field for which the schema needs the search
 * @throws {FieldError} if the right value of a field cannot be known
 */
export async function searchIfNeeded(
  schema: RecordSchema,
  update: Update,
  verdict: Verdict,
  warn: (field: Path) => void,
): Promise<Trial | undefined> {
  if (verdict.kind === 'invalid') {
    if (verdict.unfit === undefined) return undefined;
    // If the search finds no input either, the stored record is invalid, and the schema may be an ordinary one.
    const found = await search(schema, update);
    if (found.issues === undefined) warn(found.recovered ?? verdict.unfit);
    return found;
  }
  const field = verdict.kind === 'converted' ? verdict.field : await removedField(schema, verdict.stripped);
  if (field === undefined) return undefined;
  warn(field);
  return search(schema, update);
}

/** Returns a field that the plain check takes for one of a newer release, although a transform of the schema removes it. */
async function removedField(schema: RecordSchema, stripped: Stripped | undefined): Promise<Path | undefined> {
  if (stripped === undefined) return undefined;
  const omitted = stripped.fields.map((path) => ({ path, outputPath: path }));
  return (await removedOnPurpose(schema, stripped.input, omitted))[0]?.path;
}
