// A fence keeps new data out of a namespace while a drop empties it. The fences are a field of the store's settings, which every node follows.
import { Namespace } from '@synod/messages';
import { storeSupports, SynodError } from '@synod/runtime';
import type { Coordination } from '../port';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey, type StoreSettings } from '../store-records';

/** Maximum number of fences. Every client keeps a copy of the settings. */
const FENCES_MAX = 100;
/** Maximum number of attempts for a change that conflicts with concurrent commands. */
const ATTEMPTS_MAX = 32;

/**
 * Raises or lifts the fence of a namespace, and returns its state before.
 * @throws {SynodError} `invalid-argument`; `failed-precondition` before the upgrade is finalized, or if there are too many fences
 */
export async function setFence(
  coordination: Coordination,
  name: string,
  wanted: 'raised' | 'lifted',
): Promise<'raised' | 'lifted'> {
  Namespace.of(name);
  const key = settingsKey();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { settings, revision } = await readSettings(coordination);
    const { fenced: before = [], storeVersion } = settings;
    const present = before.includes(name) ? 'raised' : 'lifted';
    if (present === wanted) return present;
    if (!storeSupports(storeVersion, 'namespace-fences'))
      throw new SynodError('failed-precondition', 'a fence needs a finished upgrade; run "synod upgrade finalize"');
    const names = wanted === 'raised' ? [...before, name] : before.filter((other) => other !== name);
    if (names.length > FENCES_MAX)
      throw new SynodError('failed-precondition', `${FENCES_MAX} drops of namespaces are unfinished; finish one first`);
    const value = settingsCodec.encode({ ...settings, fenced: names.length === 0 ? undefined : names });
    const { succeeded } = await coordination.transaction({
      compare: [{ key, target: 'mod-revision', equals: revision }],
      success: [{ kind: 'put', key, value }],
      failure: [],
    });
    if (succeeded) return present;
  }
  throw new SynodError('conflict', 'other commands kept changing the store, so nothing was done; try again');
}

/**
 * Reads the fence from the coordination service. A cache could still show one after the drop has ended, or miss a new one.
 * @throws {SynodError} `failed-precondition` if the namespace has a fence
 */
export async function checkUnfenced(coordination: Pick<Coordination, 'range'>, name: string): Promise<void> {
  const { settings } = await readSettings(coordination);
  if (settings.fenced?.includes(name) === true) throw namespaceDropping(name);
}

function namespaceDropping(namespace: string): SynodError {
  const advice = `wait for the end of the drop, or finish an interrupted one with "synod namespace drop ${namespace}"`;
  return new SynodError('failed-precondition', `the namespace ${namespace} is being dropped; ${advice}`, {
    reason: 'namespace-dropping',
    namespace,
  });
}

async function readSettings(
  coordination: Pick<Coordination, 'range'>,
): Promise<{ settings: StoreSettings; revision: bigint }> {
  const [stored] = (await coordination.range(settingsKey())).entries;
  if (stored === undefined) return { settings: DEFAULT_SETTINGS, revision: 0n };
  return { settings: settingsCodec.decode(stored), revision: stored.modRevision };
}
