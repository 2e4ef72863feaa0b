"""The baseline of a replay: reads objects with parallel ranged GETs, discards them, and prints the MiB/s.

usage: plain_gets.py PORT THREADS PATH...
"""

import concurrent.futures
import http.client
import sys
import threading
import time

from botocore.auth import S3SigV4Auth  # type: ignore[import-not-found, import-untyped, unused-ignore]
from botocore.awsrequest import AWSRequest  # type: ignore[import-not-found, import-untyped, unused-ignore]
from botocore.credentials import Credentials  # type: ignore[import-not-found, import-untyped, unused-ignore]

from harness.s3_servers import ACCESS_KEY, REGION, SECRET_KEY
from harness.server_process import HOST, TIMEOUT_SECONDS

REQUEST_BYTES = 4 << 20  # the broker's largest


class Reader(threading.local):
    """One connection for each thread."""

    def __init__(self, port: int) -> None:
        self.connection = http.client.HTTPConnection(HOST, port, timeout=TIMEOUT_SECONDS)

    def get(self, path: str, begin: int, count: int) -> int:
        """Returns the size of the object."""
        request = AWSRequest("GET", f"http://{HOST}:{self.connection.port}{path}", {"Range": f"bytes={begin}-{begin + count - 1}"})
        S3SigV4Auth(Credentials(ACCESS_KEY, SECRET_KEY), "s3", REGION).add_auth(request)
        self.connection.request("GET", path, headers=dict(request.headers))
        response = self.connection.getresponse()
        body = response.read()
        if response.status != http.client.PARTIAL_CONTENT:
            raise OSError(f"GET {path} returned {response.status}: {body[:200]!r}")
        return int(response.headers["Content-Range"].split("/")[1])


def mib_per_second(port: int, threads: int, paths: list[str]) -> float:
    reader = Reader(port)
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        sizes = list(pool.map(lambda path: reader.get(path, 0, 1), paths))
        ranges = [(path, begin) for path, size in zip(paths, sizes, strict=True) for begin in range(0, size, REQUEST_BYTES)]
        began = time.monotonic()
        list(pool.map(lambda each: reader.get(each[0], each[1], REQUEST_BYTES), ranges))
        return sum(sizes) / (1 << 20) / (time.monotonic() - began)


if __name__ == "__main__":
    print(mib_per_second(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]))
