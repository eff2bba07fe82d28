import lance
import numpy as np
import pyarrow as pa

from cases import Case, columns, digest, rows, storage_options, table_digest

# The job's table has 128 MiB, in vectors of 2 KiB.
VECTORS, DIMENSIONS, TAKEN = 65_536, 512, 450


def write(case: Case, change: str) -> None:
    mode = "create" if change == "recreate" else change
    lance.write_dataset(rows(change), case.url, mode=mode, storage_options=storage_options(case.writer))


def read(case: Case, endpoint: str, partly: bool) -> str:
    dataset = lance.dataset(case.url, storage_options=storage_options(endpoint))
    return table_digest(dataset.to_table(columns=columns(partly)))


def write_large(case: Case) -> None:
    values = np.random.default_rng(1).random(VECTORS * DIMENSIONS, dtype=np.float32)
    table = pa.table({"vector": pa.FixedSizeListArray.from_arrays(pa.array(values), DIMENSIONS)})
    lance.write_dataset(table, case.url, storage_options=storage_options(case.writer))


def run_job(case: Case, endpoint: str) -> str:
    """Take random rows in small batches, as a loader does."""
    dataset = lance.dataset(case.url, storage_options=storage_options(endpoint))
    batches = np.random.default_rng(2).choice(VECTORS, TAKEN, replace=False).reshape(-1, 9)
    taken = (dataset.take(batch.tolist())["vector"].combine_chunks().flatten() for batch in batches)
    return digest(b"".join(vectors.to_numpy().tobytes() for vectors in taken))
