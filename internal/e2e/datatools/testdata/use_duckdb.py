import sys
from functools import cache

import duckdb

from cases import ACCESS_KEY, REGION, ROWS, SECRET_KEY, Case, columns, files, filesystem, pattern, table_digest


@cache
def connect(endpoint: str) -> duckdb.DuckDBPyConnection:
    config = {
        "autoinstall_known_extensions": False,
        "extension_directory": f"{sys.prefix}/duckdb/extensions",
        "allow_unsigned_extensions": True,  # conda-forge builds httpfs itself, without DuckDB's signature
    }
    db = duckdb.connect(config=config)
    db.execute("LOAD httpfs")
    db.execute(f"""CREATE SECRET (TYPE s3, ENDPOINT '{endpoint.removeprefix("http://")}', URL_STYLE 'path',
        USE_SSL false, REGION '{REGION}', KEY_ID '{ACCESS_KEY}', SECRET '{SECRET_KEY}')""")
    return db


def write(case: Case, change: str) -> None:
    suffix, count = ("csv", ROWS // 4) if case.layout == "csv" else ("parquet", ROWS)
    db = connect(case.writer)
    for path, table in files(case, change, suffix, count).items():
        db.register("new_rows", table)
        db.execute(f"COPY new_rows TO 's3://{path}' (COMPRESSION uncompressed)")


def read(case: Case, endpoint: str, partly: bool) -> str:
    if case.layout == "csv" and partly:  # DuckDB would read all of so small a file
        with filesystem(endpoint).open_input_file(f"{case.path}/part-0.csv") as file:
            return file.read(100).decode()
    source = pattern(case, "csv" if case.layout == "csv" else "parquet")
    return table_digest(connect(endpoint).sql(f"SELECT {', '.join(columns(partly))} FROM '{source}'").to_arrow_table())
