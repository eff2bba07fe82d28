import polars as pl

from cases import Case, columns, files, pattern, storage_options, table_digest


def write(case: Case, change: str) -> None:
    for path, table in files(case, change, "parquet").items():
        frame = pl.DataFrame(table)
        frame.write_parquet(f"s3://{path}", compression="uncompressed", storage_options=storage_options(case.writer))


def read(case: Case, endpoint: str, partly: bool) -> str:
    frame = pl.scan_parquet(pattern(case, "parquet"), storage_options=storage_options(endpoint))
    return table_digest(frame.select(columns(partly)).collect().to_arrow())
