"""Word count in Dask: python3 wordcount-dask.py INPUT_FOLDER OUTPUT_FILE

Prints the seconds that the job took, without the start of the cluster.
"""
import sys
import time
from collections import Counter
from pathlib import Path

import dask.bag
from distributed import Client


def count_words(files):
    counts = Counter()
    for file in files:
        counts.update(file.read_text().split())
    return counts


if __name__ == "__main__":
    folder, output = sys.argv[1:]
    with Client(n_workers=2, threads_per_worker=1, dashboard_address=None):
        started = time.perf_counter()
        # One partition for each process: Dask is slow at moving many large dictionaries.
        files = dask.bag.from_sequence(Path(folder).iterdir(), npartitions=2)
        counts = files.reduction(count_words, lambda parts: sum(parts, Counter())).compute()
        with open(output, "w") as file:
            file.writelines(f"{word}\t{count}\n" for word, count in counts.items())
        print(time.perf_counter() - started)
