#!/usr/bin/env python3
"""Turns the corpus into seeds for the fuzzers, one file a message.

seeds.py OUT_DIR

OUT_DIR/request_fuzz and OUT_DIR/response_fuzz: int16 API key, int16 version, body, big-endian. OUT_DIR/data_fuzz: the body of
a structure or header. OUT_DIR/frame_fuzz: a length and that many bytes. OUT_DIR/records_fuzz: record batches. OUT_DIR/properties_fuzz: configuration files.
"""

import hashlib
import pathlib
import sys

import corpus

FRAME_BYTES_MAX = 900  # the fuzzer's own bound is a little above

JAAS = ('a.Module required user_a="b\\"\\101" /* c */ d=e;', "KafkaServer { a.B optional c='d'; // e\n};",
        'SCRAM-SHA-256=[name="a",salt=AAAA,saltedpassword=AAAA,iterations=8192],')
SASL = ("user\0user\0guess", "n,a=user,n=user,r=x,tokenauth=true", "n,,n=user,r=x\nc=biws,r=xserver,p=AAAA", "n,,n=a=2C=3D,r=x", "r=x,s=AAAA,i=4096",
        # Tokens that claim ES256, RS256 and PS256.
        *(f"n,,\1auth=Bearer eyJhbGciOiJ{letter}UzI1NiJ9.eyJzdWIiOiJhIiwiZXhwIjo5fQ.{'Q' * size}\1a=b\1\1"
          for letter, size in (("F", 86), ("S", 342), ("Q", 342))))
NAME_RULES = ("DEFAULT\nkafka/host@R", "RULE:[1:$1@$0](.*@AD)s/@.*///L,DEFAULT\nAlice@AD", "RULE:[2:$2.$1]s/(a+)/<$1>/g/U\nbanana/host@X")
PROPERTIES = ("listeners=PLAINTEXT://:9092\nnum.partitions = 3\n", "# a comment\n! another\n\nlog.dirs:/var/lib/braid\n",
              "advertised.listeners=A://a:1,\\\n    B://b:2\n", "broker.rack=\\u00e9\\t\\\\ \\=\\:\r\n", "key\nkey value\nkey\t:\tvalue")


def seeds():
    """(fuzzer, bytes) of each message and record set, and of short frames."""
    for instance in corpus.read():
        kind, name, direction = instance.words.split()
        body = bytes.fromhex(instance.hex)
        if kind in ("data", "header"):
            yield "data_fuzz", body
        else:
            yield f"{direction}_fuzz", int(kind).to_bytes(2, "big") + int(name).to_bytes(2, "big") + body
        if (kind, direction) == ("1", "response") and int(name) <= 13:  # the versions of Fetch that a mirror uses
            yield "source_response_fuzz", bytes([int(name)]) + bytes(5 if int(name) >= 12 else 4) + body
        if len(body) <= FRAME_BYTES_MAX and direction == "request":
            yield "frame_fuzz", len(body).to_bytes(4, "big") + body
    for fuzzer, texts in (("properties_fuzz", PROPERTIES), ("jaas_fuzz", JAAS), ("sasl_fuzz", SASL), ("name_rules_fuzz", NAME_RULES)):
        yield from ((fuzzer, text.encode()) for text in texts)
    for given, _ in corpus.read_batches():
        yield "records_fuzz", bytes.fromhex(given)
        yield "source_response_fuzz", b"\0" + bytes.fromhex(given)


def write(folder):
    """Writes all seeds below `folder`; equal content gets one file. Returns how many there are."""
    written = set()
    for name, content in seeds():
        path = folder / name / hashlib.sha256(content).hexdigest()[:16]
        if path not in written:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            written.add(path)
    return len(written)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(f"{write(pathlib.Path(sys.argv[1]))} seeds")
