import pyarrow.parquet as pq

from cases import Case, columns, files, filesystem, table_digest


def write(case: Case, change: str) -> None:
    for path, table in files(case, change, "parquet").items():
        pq.write_table(table, path, filesystem=filesystem(case.writer), compression="none", use_dictionary=False)


def read(case: Case, endpoint: str, partly: bool) -> str:
    fs = filesystem(endpoint)
    if case.layout == "folder":
        return table_digest(pq.read_table(case.path, columns=columns(partly), filesystem=fs))
    with pq.ParquetFile(f"{case.path}/part-0.parquet", filesystem=fs) as file:
        return table_digest(file.read(columns(partly), use_threads=False))
