"""The published tables. Each cell has the median of the rounds with two significant digits, and on the performance page their range."""

import copy
import re

from chart import BROKER_TITLES, Json, number_text

HEADLINE_ROUNDS_MIN = 3
SPEED_UNITS = ("ms", "MiB/s")
# A disk counts as saturated from this share of its IOPS on, which allows for the error of counting over a short phase.
SATURATED_SHARE_MIN = 0.95
SATURATED_MARK = "saturated disk"

# By metric id.
HEADLINES = {"site_p99": "Write latency, p99", "replay_p99": "The same during a replay of all topics", "replay_rate": "Replay of all topics from disk",
             "cold_topic_rate": "Replay of one topic from disk", "site_write_amplification": "Disk writes per byte of records"}
HEADLINE_COLUMNS = {"commitlog": "Braid", "kafka": "Kafka"}  # more would not fit on a phone
SITE_DETAILS = {"site_p99": "**Write latency, p99**", "site_p50": "Write latency, p50", "site_disk_writes": "Disk writes", "site_disk_reads": "Disk reads",
                "site_write_amplification": "**Bytes written per byte**",
                "cold_topic_rate": "**One topic from disk**", "cold_topic_disk_reads": "Disk reads", "cold_topic_read_amplification": "Bytes read per byte",
                "cold_topic_p99": "Write latency meanwhile, p99",
                "replay_rate": "**All topics from disk**", "replay_disk_reads": "Disk reads", "replay_read_amplification": "Bytes read per byte",
                "replay_p99": "Write latency meanwhile, p99",
                "site_memory": "**Peak anonymous memory**",
                "sustained_rate": "**Highest sustained write rate**", "sustained_write_amplification": "Bytes written per byte at that rate",
                "sustained_p99": "Write latency at that rate, p99"}
COSTS = {"fsyncs_per_ack": "fsyncs for a small durable write", "durable_cpu": "CPU for a small durable write", "transaction_cpu": "CPU for a transaction",
         "cpu_per_gb": "CPU for bulk writes", "warm_cpu": "CPU for reads from the page cache",
         "durable_write_amplification": "Disk writes for small durable writes", "bulk_write_amplification": "Disk writes for bulk writes",
         "cold_one_disk_reads": "Disk operations to replay one partition", "cold_all_disk_reads": "Disk operations to replay all partitions",
         "memory": "Memory during bulk writes"}


def cell_text(cell: Json) -> str:
    if "median" not in cell:
        return "–"
    median, low, high = (number_text(cell[key]) for key in ("median", "min", "max"))
    text = median if low == high else f"{median} ({low}–{high})"
    return f"{text}, *{cell['mark']}*" if "mark" in cell else text


def result_titles(results: Json) -> dict[str, str]:
    """Of the results outside the site."""
    return {each["id"]: each["title"] for each in results["metrics"] if each["kind"] == "result" and each["case"] not in ("site", "sustained")}


def headline_cells(results: Json) -> dict[str, Json]:
    """By metric id and then by broker. The run must have one partition count."""
    return {each["id"]: each["rows"][0]["cells"] for each in results["metrics"] if each["id"] in HEADLINES}


def has_headline_rounds(results: Json) -> bool:
    """Whether each speed in the README's table has enough rounds on every broker. The bytes written are one figure for all rounds."""
    rounds = [len(cell["samples"]) for each in results["metrics"] if each["id"] in HEADLINES and each["unit"] in SPEED_UNITS
              for row in each["rows"] for cell in row["cells"].values()]
    return min(rounds, default=0) >= HEADLINE_ROUNDS_MIN


def median_text(cell: Json, unit: str = "") -> str:
    if "median" not in cell:
        return "–"
    return f"{number_text(cell['median'])} {unit}".strip() + (f" (*{cell['mark']}*)" if "mark" in cell else "")


def headline_table(results: Json) -> str:
    """The default layout beside Kafka. The rows are fixed, so they do not depend on who wins."""
    cells = headline_cells(results)
    units = {each["id"]: f" ({each['unit']})" for each in results["metrics"] if each["unit"] in SPEED_UNITS}
    lines = [["measure", *HEADLINE_COLUMNS.values()], ["---"] * (1 + len(HEADLINE_COLUMNS)),
             *([title + units.get(name, ""), *(median_text(cells[name].get(broker, {})) for broker in HEADLINE_COLUMNS)]
               for name, title in HEADLINES.items() if name in cells)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def at_fewest_partitions(results: Json) -> Json:
    return at_partitions(results, min(site["partitions"] for site in results["sites"]))


def at_partitions(results: Json, partitions: int) -> Json:
    """The run with only the rows and turns of one partition count."""
    return results | {"sites": [site for site in results["sites"] if site["partitions"] == partitions],
                      "metrics": [each | {"rows": rows} for each in results["metrics"]
                                  if (rows := [row for row in each["rows"] if row["partitions"] == partitions])]}


def saturating_brokers(results: Json) -> dict[str, float]:
    """The disk operations per second of each broker whose steady writes use up the modelled disk's IOPS. The run must have one partition count."""
    iops = re.search(r"(\d[\d,]*) IOPS", results["disk_model"])
    if not iops:
        return {}
    rows = [row for each in results["metrics"] if each["id"] in ("site_disk_writes", "site_disk_reads") for row in each["rows"]]
    operations = {broker: sum(row["cells"].get(broker, {}).get("median", 0) for row in rows) for broker in BROKER_TITLES}
    return {broker: rate for broker, rate in operations.items() if rate >= SATURATED_SHARE_MIN * int(iops[1].replace(",", ""))}


def with_saturation_marks(results: Json) -> Json:
    """A copy of the run in which the steady write latencies of the saturating brokers are marked, unless they have a mark already."""
    marked, brokers = copy.deepcopy(results), saturating_brokers(results)
    for row in (row for each in marked["metrics"] if each["id"] in ("site_p50", "site_p99") for row in each["rows"]):
        for broker in brokers.keys() & row["cells"].keys():
            row["cells"][broker].setdefault("mark", SATURATED_MARK)
    return marked


def table(runs: list[Json], titles: dict[str, str], with_kafka: bool = True) -> str:
    """The rows of these metrics in all runs, by partition count and then in the order of `titles`."""
    order = list(titles)
    rows = sorted(((row["partitions"], order.index(metric["id"]), metric["unit"], row["cells"])
                   for run in runs for metric in run["metrics"] if metric["id"] in titles for row in metric["rows"]), key=lambda row: row[:2])
    brokers = [broker for broker in BROKER_TITLES if (with_kafka or broker != "kafka") and any("median" in row[3].get(broker, {}) for row in rows)]
    lines = [["partitions", "measure", *(BROKER_TITLES[broker] for broker in brokers)], ["---"] * (2 + len(brokers))]
    for partitions, index, unit, cells in rows:
        if any("median" in cell for cell in cells.values()):
            lines.append([f"{partitions:,}", f"{titles[order[index]]} ({unit})", *(cell_text(cells.get(broker, {})) for broker in brokers)])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
