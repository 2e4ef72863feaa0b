"""The bounds of the suite's waits and buffers."""

TIMEOUT_SECONDS = 30.0  # the default for one response or condition; Kafka takes up to 10 s to abort an expired transaction
SOON_SECONDS = 0.1  # a request that has no response by then counts as waiting
LATE_SECONDS = 10.0  # for a response that Kafka sent at once; it is below the max_wait_ms of the fetches that may wait
POLL_SECONDS_FIRST, POLL_SECONDS_MAX = 0.005, 0.2  # the pause between two polls doubles from the first to the second
SETTLE_SECONDS = 0.3  # the pause after a change, on a broker that cannot show that it has applied it
REVIVAL_SECONDS = 2.0  # each remaining scenario gives a broker that has stopped responding this long to come back
JOBS = 8  # most of a scenario's time is spent waiting
JOBS_MAX, TIMEOUT_SECONDS_MAX = 64, 7 * 24 * 3600  # as in tools/cli/compat_command.cc
TIMED_OUT_SCENARIOS_MAX = 24  # the run ends early after so many; with the defaults, they take three to five minutes
DIAGNOSIS_SECONDS = 5.0  # for each probe that looks for the cause of a failed connection
USER_PREFIX_LENGTH_MAX = 64  # a topic's name has up to 249 characters, and those of a streams group contain the group's name
LABEL_LENGTH_MAX = 100  # it is the heading of a column
PROPERTIES_BYTES_MAX = 16 << 20  # of --command-config, which may contain certificates
FRAME_BYTES_MAX = 256 << 20  # the metadata of a million partitions is smaller; a larger size is garbage
BATCH_BYTES_MAX = 16 << 20  # of a decompressed batch; the scenarios write at most a few MB
PARTITIONS_MAX = 100  # of one topic on a cluster that is in use
SCRAM_ITERATIONS_MAX = 1_000_000  # Kafka allows 16,384; this many take a second
FINDINGS_MAX = 20  # differing responses that the report shows for one scenario
TEMPORARY_BROKER_SECONDS = 120.0  # to start or stop, on a slow disk
SHOWN_BYTES_MAX, SHOWN_ITEMS_MAX = 64, 50  # of a value and of a list in a failure's report
TABLE_BYTES_MAX = 16 << 20  # of a table of known differences
