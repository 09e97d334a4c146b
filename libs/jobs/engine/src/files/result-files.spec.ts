import { rmSync, writeFileSync } from 'node:fs';
import { localFiles } from '@synod/files';
import { FORMATS } from '@synod/runtime';
import { inTemporaryFolder } from '../local/local-tasks';
import { resultFiles } from './result-files';

it('the results are the parts that the manifest names, and a folder that has another or lacks one is refused', () =>
  inTemporaryFolder(async (folder) => {
    const parts = [{ name: 'part-00000', size: 1 }];
    writeFileSync(`${folder}/_manifest.json`, JSON.stringify({ synodOutput: FORMATS.jobOutput, job: 'j', parts }));
    writeFileSync(`${folder}/part-00000`, 'x');
    expect(await resultFiles(localFiles, folder)).toMatchObject(parts);
    writeFileSync(`${folder}/part-00001`, 'x');
    await expect(resultFiles(localFiles, folder)).rejects.toThrow('part-00001 is no part of it');
    rmSync(`${folder}/part-00001`);
    rmSync(`${folder}/part-00000`);
    await expect(resultFiles(localFiles, folder)).rejects.toThrow('part-00000 is missing');
  }));
