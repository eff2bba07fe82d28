import json
import os
import subprocess
from functools import cache
from pathlib import Path

from cases import ACCESS_KEY, ROWS, SECRET_KEY, Case, columns, files, pattern


@cache
def engine() -> subprocess.Popen[str]:
    command = [os.environ["NODE"], str(Path(__file__).with_name("clickhouse.cjs")), os.environ["CHDB"]]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def query(sql: str) -> str:
    process = engine()
    assert process.stdin and process.stdout
    print(json.dumps(sql), file=process.stdin, flush=True)
    answer = json.loads(process.stdout.readline())
    if "error" in answer:
        raise RuntimeError(answer["error"])
    return answer["rows"].strip()


def source(endpoint: str, path: str) -> str:
    return f"s3('{endpoint}/{path.removeprefix('s3://')}', '{ACCESS_KEY}', '{SECRET_KEY}', 'Parquet')"


def insert(endpoint: str, path: str, count: int, seed: int) -> None:
    values = f"cityHash64(number, {seed}) AS a, cityHash64(number, {seed}, 1) AS b"
    query(f"""INSERT INTO FUNCTION {source(endpoint, path)} SELECT {values} FROM numbers({count})
        SETTINGS s3_truncate_on_insert = 1""")


def sums(endpoint: str, path: str, names: list[str]) -> str:
    return query(f"SELECT count(), {', '.join(f'sum({name})' for name in names)} FROM {source(endpoint, path)}")


def write(case: Case, change: str) -> None:
    for path, table in files(case, change, "parquet").items():
        insert(case.writer, path, len(table), table["a"][-1].as_py())


def read(case: Case, endpoint: str, partly: bool) -> str:
    return sums(endpoint, pattern(case, "parquet"), columns(partly))


def write_large(case: Case) -> None:
    for part in range(4):
        insert(case.writer, f"{case.path}/part-{part}.parquet", 25 * ROWS, part)


def run_job(case: Case, endpoint: str) -> str:
    """Sum one of the two columns of four Parquet files of 19 MiB."""
    return sums(endpoint, pattern(case, "parquet"), ["a"])
