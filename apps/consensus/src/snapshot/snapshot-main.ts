import * as z from 'zod';
import { exportSnapshot } from './snapshot-export';
import { snapshotOfFolder } from './snapshot-of-folder';
import { restoreSnapshot } from './snapshot-restore';
import { snapshotStatus } from './snapshot-status';

const jobSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('status'), file: z.string() }),
  z.object({ kind: z.literal('export'), file: z.string(), into: z.string() }),
  z.object({ kind: z.literal('save-folder'), folder: z.string(), file: z.string(), withoutLog: z.boolean() }),
  z.object({
    kind: z.literal('restore'),
    file: z.string(),
    folder: z.string(),
    members: z.array(z.string()).min(1),
    bumpRevision: z.string().regex(/^\d+$/).transform(BigInt).optional(),
    markCompacted: z.boolean(),
    skipHashCheck: z.boolean(),
  }),
]);

/** Runs one operation for `synod snapshot`. Input and output are JSON. */
async function main(text: string | undefined): Promise<void> {
  const job = jobSchema.parse(JSON.parse(text ?? ''));
  const outcome = await run(job);
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}

function run(job: z.output<typeof jobSchema>): Promise<unknown> {
  switch (job.kind) {
    case 'status':
      return snapshotStatus(job.file);
    case 'export':
      return exportSnapshot(job.file, job.into);
    case 'save-folder':
      return snapshotOfFolder(job);
    case 'restore':
      return restoreSnapshot(job);
  }
}

main(process.argv[2]).catch((error: unknown) => {
  process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
