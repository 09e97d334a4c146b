import { link, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import * as z from 'zod';
import { SERVICES } from '@synod/metadata';
import { FORMATS, makePrivate, PRIVATE_FILE, PRIVATE_FOLDER, SynodError } from '@synod/runtime';
import type { ClusterPlan } from './cluster-plan';

const FILE = 'cluster.json';
const NODE_NAMES = SERVICES.map((service) => `${service}-[0-9]*`);
const LOCKS = ['synod', 'plan', ...SERVICES].map((name) => `${name}.lock`);

const portSchema = z.number().int().min(1).max(65_535);
const clusterFile = z.object({
  format: z.literal(FORMATS.clusterFolder),
  processes: z.array(
    z.object({
      service: z.enum(SERVICES),
      id: z.string().min(1),
      ports: z.object({ client: portSchema, peer: portSchema.optional(), http: portSchema }),
    }),
  ),
  shards: z.union([z.int().min(1), z.literal('auto')]).optional(),
  security: z.object({ jobFolders: z.array(z.string()) }).optional(),
});

/** Returns the path of the certificate directory for the cluster in `folder`. */
export function certsDirOf(folder: string): string {
  return path.resolve(folder, 'certs');
}

/** Creates the folder of a cluster if it is missing, and makes it private. In a shared folder, such as `.`, each subfolder protects itself. */
export async function prepareClusterFolder(folder: string): Promise<void> {
  await mkdir(folder, PRIVATE_FOLDER);
  await makePrivate(folder, [`${FILE}*`, 'certs', 'logs', 'scratch', ...LOCKS, ...NODE_NAMES]);
}

/** Creates the private folder for the logs of a cluster's nodes. */
export async function prepareLogFolder(folder: string): Promise<void> {
  const logs = path.join(folder, 'logs');
  await mkdir(logs, PRIVATE_FOLDER);
  await makePrivate(logs, NODE_NAMES);
}

/**
 * Returns the plan of the cluster in `folder`. If there is no plan yet, calls `first()` to create one and saves it in `cluster.json`. If
 * several processes race, one of them creates the file and the others read it.
 * @throws {SynodError} `failed-precondition` if this release cannot read the file
 */
export async function loadOrCreatePlan(folder: string, first: () => Promise<ClusterPlan>): Promise<ClusterPlan> {
  await prepareClusterFolder(folder);
  const file = path.join(folder, FILE);
  const existing = await loadPlan(folder);
  if (existing !== undefined) return existing;
  const plan = await first();
  const draft = await writeDraft(file, plan);
  try {
    // Use a link instead of a rename: a link fails if another process has created the file in the meantime.
    await link(draft, file);
    return plan;
  } catch (error) {
    const winner = await loadPlan(folder);
    if (winner === undefined) throw error;
    return winner;
  } finally {
    await rm(draft, { force: true });
  }
}

/** Replaces the saved plan atomically. The caller must have locked the folder. */
export async function savePlan(folder: string, plan: ClusterPlan): Promise<void> {
  const file = path.join(folder, FILE);
  await rename(await writeDraft(file, plan), file);
}

/** Writes a plan to a temporary file, and returns the path. Omits the path of the certificates, so that the cluster's folder can be moved. */
async function writeDraft(file: string, { processes, shards, security }: ClusterPlan): Promise<string> {
  const draft = `${file}.${process.pid}`;
  const content = {
    format: FORMATS.clusterFolder,
    processes,
    shards,
    security: security && { jobFolders: security.jobFolders },
  };
  await writeFile(draft, `${JSON.stringify(content, null, 2)}\n`, { ...PRIVATE_FILE, flush: true });
  return draft;
}

/**
 * Returns the saved plan; undefined if `folder` has no cluster.
 * @throws {SynodError} `failed-precondition` if this release cannot read the file
 */
export async function loadPlan(folder: string): Promise<ClusterPlan | undefined> {
  const file = path.join(folder, FILE);
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw error;
  }
  const parsed = clusterFile.safeParse(jsonOf(text));
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw new SynodError(
      'failed-precondition',
      `${file} is not a cluster file of format ${FORMATS.clusterFolder} (${issue?.path.join('.') ?? ''}: ${issue?.message ?? ''}); use another --data folder or the release that wrote it`,
    );
  }
  const { processes, shards, security } = parsed.data;
  return {
    ...(shards !== undefined && { shards }),
    ...(security && { security: { ...security, certsDir: certsDirOf(folder) } }),
    processes: processes.map(({ service, id, ports: { client, peer, http } }) => ({
      service,
      id,
      ports: { client, http, ...(peer === undefined ? {} : { peer }) },
    })),
  };
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
