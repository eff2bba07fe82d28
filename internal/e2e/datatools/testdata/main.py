"""Usage: main.py TOOL prepare|write|read|write-large|job. Reads a JSON list of cases, and prints their results.

The module use_TOOL has two functions:
    write(case, change) makes a change at case.writer: "create", "append", "overwrite" or "recreate".
    read(case, endpoint, partly) returns a digest of the data, or of a part of it.
A tool whose bill is counted has these two, and may lack the others:
    write_large(case) writes the data of its job at case.writer.
    run_job(case, endpoint) returns a digest of what the job has read.
"""

import importlib
import json
import os
import sys
from types import ModuleType

from cases import Case, delete_all


def prepare(tool: ModuleType, case: Case) -> dict[str, str]:
    """Create the data, warm the cache and change the data. Return the result from before the change."""
    tool.write(case, "create")
    before = tool.read(case, case.s3, False)
    partly = case.warmth == "partly"
    for _ in range(2):  # the second read leaves copies on other nodes
        got = tool.read(case, case.cluster, partly)
        if not partly and got != before:
            raise AssertionError(f"{case.path}: got {got} before any change, want {before}")
    if case.change == "recreate":
        delete_all(case)
    tool.write(case, case.change)
    return {"s3": before}


def write(tool: ModuleType, case: Case) -> dict[str, str]:
    tool.write(case, case.change)
    return {}


def read(tool: ModuleType, case: Case) -> dict[str, str]:
    try:
        got = tool.read(case, case.cluster, False)
    except BaseException as error:  # a panic in Rust is no Exception
        got = f"error: {error}"
    return {"cluster": got, "s3": tool.read(case, case.s3, False)}


def write_large(tool: ModuleType, case: Case) -> dict[str, str]:
    tool.write_large(case)
    return {}


def job(tool: ModuleType, case: Case) -> dict[str, str]:
    return {"cluster": tool.run_job(case, case.cluster)}


def main() -> None:
    tool = importlib.import_module(f"use_{sys.argv[1]}")
    phase = {"prepare": prepare, "write": write, "read": read, "write-large": write_large, "job": job}[sys.argv[2]]
    print(json.dumps([phase(tool, Case(**case)) for case in json.load(sys.stdin)]), flush=True)
    os._exit(0)  # Arrow's threads can abort the process while the interpreter shuts down


if __name__ == "__main__":
    main()
