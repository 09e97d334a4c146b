import { existsSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';
import GATE_FILES from './gate-files.cjs';

// Jest passes over a pattern that matches nothing, so a renamed file would leave the gate unnoticed.
it('every file of the gate exists', () => {
  expect(GATE_FILES.filter((file) => !existsSync(path.join(WORKSPACE, file)))).toEqual([]);
});
