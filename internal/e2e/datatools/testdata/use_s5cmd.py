import subprocess
from pathlib import Path
from tempfile import NamedTemporaryFile, TemporaryDirectory

from cases import Case, digest, files, filesystem, pattern

# A file has 8 bytes for each row, and s5cmd reads it in two parts of up to 1 MiB.
ROWS = 200_000


def copy(endpoint: str, *args: str) -> None:
    subprocess.run(["s5cmd", "--endpoint-url", endpoint, "cp", *args], check=True, stdout=subprocess.DEVNULL)


def write(case: Case, change: str) -> None:
    for path, table in files(case, change, "bin", ROWS).items():
        with NamedTemporaryFile() as file:
            table["a"].to_numpy().tofile(file.name)
            copy(case.writer, file.name, f"s3://{path}")


def read(case: Case, endpoint: str, partly: bool) -> str:
    if partly:  # as after an interrupted download
        with filesystem(endpoint).open_input_file(f"{case.path}/part-0.bin") as file:
            return digest(file.read(1 << 20))
    with TemporaryDirectory() as folder:
        copy(endpoint, "--part-size", "1", "--concurrency", "1", pattern(case, "bin"), f"{folder}/")
        return " ".join(digest(path.read_bytes()) for path in sorted(Path(folder).iterdir()))
