import { rmSync, writeFileSync } from 'node:fs';
import { localFiles } from '@synod/files';
import { FORMATS } from '@synod/runtime';
import { inTemporaryFolder } from '../local/local-tasks';
import { resultFiles } from './result-files';

it('the results are the parts that the manifest names, and a folder that lacks one is refused', () =>
  inTemporaryFolder(async (folder) => {
    const parts = [{ name: 'part-00000', size: 1 }];
    writeFileSync(`${folder}/_manifest.json`, JSON.stringify({ synodOutput: FORMATS.jobOutput, job: 'j', parts }));
    for (const name of ['part-00000', 'part-00001']) writeFileSync(`${folder}/${name}`, 'x');
    expect(await resultFiles(localFiles, folder)).toMatchObject(parts);
    rmSync(`${folder}/part-00000`);
    await expect(resultFiles(localFiles, folder)).rejects.toThrow('part-00000 is missing');
  }));
