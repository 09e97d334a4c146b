import { Pacer } from './pacer';
import { ALL_KEYS } from './record';
import { firstBlocks } from './run-cursor';
import type { WriterContext } from './run-writer';
import type { Table } from './table';
import { tablesOf } from './table-folder';

/**
 * Reads all files of a store again by their names, and verifies every byte. Holds no version, so compactions can free tables meanwhile.
 * @throws {SynodError} `corrupt`, with the location of the damage
 */
export async function scrubFiles({ folder, sizes, pause }: WriterContext): Promise<void> {
  const pacer = new Pacer(sizes.stepBytes, pause);
  const scrubTable = async (table: Table): Promise<void> => {
    const file = await folder.openFile(table.name);
    if (file === undefined) {
      if (folder.has(table)) throw folder.faults.corrupt(`${table.name} is missing`);
      return;
    }
    const { faults } = folder;
    try {
      table.verifySummary(await faults.reading(table.name, file.read(table.entry.dataBytes, table.entry.summaryBytes)));
      for (let low = 0; low < table.blockCount && folder.has(table);) {
        const blocks = firstBlocks(table, { low, high: table.blockCount, bytesMax: sizes.stepBytes / 2 }, ALL_KEYS);
        const stored = await table.file.fetchStored(blocks, file, faults);
        low = blocks.high;
        if (pacer.count(stored.length)) await pacer.pause();
      }
    } finally {
      await file.close();
    }
  };
  await folder.readManifest();
  for (const table of tablesOf(folder.runs)) await scrubTable(table);
}
