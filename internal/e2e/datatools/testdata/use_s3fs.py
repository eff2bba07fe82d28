from functools import cache

import s3fs

from cases import ACCESS_KEY, SECRET_KEY, Case, digest, files

BLOCK_BYTES = 128 << 10


@cache
def connect(endpoint: str, asynchronous: bool = False) -> s3fs.S3FileSystem:
    return s3fs.S3FileSystem(endpoint_url=endpoint, key=ACCESS_KEY, secret=SECRET_KEY, asynchronous=asynchronous)


def write(case: Case, change: str) -> None:
    for path, table in files(case, change, "bin").items():
        connect(case.writer).pipe_file(path, table["a"].to_numpy().tobytes())


def read(case: Case, endpoint: str, partly: bool) -> str:
    with connect(endpoint).open(f"{case.path}/part-0.bin", cache_type="none") as file:
        if partly:
            return digest(file.read(100))
        return digest(b"".join(iter(lambda: file.read(BLOCK_BYTES), b"")))
