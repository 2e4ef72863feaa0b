"""The chart and the table for `braid compare --scaling`. Each broker may come from a run of its own."""

import dataclasses
import math

from chart import BROKER_TITLES, COLOURS, Json, disk_text, label, number_text, ticks
from tables import at_partitions, table, with_saturation_marks

LIMIT = "one_topic_limit"
ROWS = {"site_p99": "**Write latency, p99**", "site_disk_reads": "Disk reads", "replay_rate": "**All topics from disk**",
        "replay_p99": "Write latency meanwhile, p99", "cold_topic_rate": "**One topic from disk**", LIMIT: "Its calculated limit",
        "site_memory": "Peak anonymous memory"}
PANELS = {"site_p99": "Write latency, p99 (ms)", "replay_rate": "All topics from disk (MiB/s)", "cold_topic_rate": "One topic from disk (MiB/s)"}
WIDTH, PANEL_PITCH, PLOT_LEFT, PLOT_WIDTH = 900, 293, 62, 236
TOP, BOTTOM, LEGEND_TOP, LEGEND_PITCH = 92, 292, 358, 20
DASHED = 'stroke="#1b2330" stroke-width="1.5" stroke-dasharray="5 4"'


def merged(runs: list[Json], site_runs: list[Json]) -> Json:
    """One run with the cells of all, and with the calculated limit as a metric of the shared log. `site_runs` were measured without --scaling."""
    units: dict[str, str] = {LIMIT: "MiB/s"}
    cells: dict[str, dict[int, Json]] = {}
    for run in (*runs, *site_runs):
        for partitions in {site["partitions"] for site in run["sites"]}:
            for metric in with_saturation_marks(at_partitions(run, partitions))["metrics"]:
                units[metric["id"]] = metric["unit"]
                measured = {broker: cell for broker, cell in metric["rows"][0]["cells"].items() if "median" in cell}
                cells.setdefault(metric["id"], {}).setdefault(partitions, {}).update(measured)
    one_topic = {row["partitions"]: row for run in reversed(runs) for row in run["scaling"]["one_topic"]}
    cells[LIMIT] = {partitions: {"shared-log": dict.fromkeys(("median", "min", "max"), row["limit"])} for partitions, row in one_topic.items()}
    return runs[0] | {"metrics": [{"id": name, "unit": units[name], "rows": [{"partitions": count, "cells": rows[count]} for count in sorted(rows)]}
                                  for name, rows in cells.items()],
                      "scaling": {"partitions": sorted({*(count for run in runs for count in run["scaling"]["partitions"]), *cells["site_p99"]}),
                                  "limits": [limit for run in runs for limit in run["scaling"]["limits"]],
                                  "knows_disk_limits": runs[0]["scaling"]["knows_disk_limits"],
                                  "one_topic": [one_topic[count] for count in sorted(one_topic)]}}


def medians(run: Json, metric_id: str, broker: str) -> dict[int, float]:
    """By partition count, in ascending order."""
    return {row["partitions"]: row["cells"][broker]["median"] for metric in run["metrics"] if metric["id"] == metric_id
            for row in metric["rows"] if broker in row["cells"]}


@dataclasses.dataclass
class Axes:
    """Of one panel. The partition counts are on a logarithmic scale."""

    left: float
    counts: list[int]
    values: list[float]  # of the grid lines
    is_logarithmic: bool

    def x(self, count: int) -> float:
        low, high = self.counts[0] / 1.5, self.counts[-1] * 1.5
        return round(self.left + PLOT_WIDTH * math.log(count / low) / math.log(high / low), 1)

    def y(self, value: float) -> float:
        low, high = self.values[0], self.values[-1]
        share = math.log(max(value, low) / low) / math.log(high / low) if self.is_logarithmic else value / high
        return round(BOTTOM - (BOTTOM - TOP) * share, 1)

    def polyline(self, points: dict[int, float], attributes: str) -> str:
        return f'<polyline points="{" ".join(f"{self.x(count)},{self.y(value)}" for count, value in points.items())}" fill="none" {attributes}/>'


def powers_of_ten(values: list[float]) -> list[float]:
    lowest = math.floor(math.log10(min(values)))
    return [10.0**power for power in range(lowest, max(lowest + 1, math.ceil(math.log10(max(values)))) + 1)]


def panel(run: Json, metric_id: str, left: float) -> list[str]:
    lines = {broker: medians(run, metric_id, broker) for broker in BROKER_TITLES}
    limit = medians(run, LIMIT, "shared-log") if metric_id == "cold_topic_rate" else {}
    values = [value for points in (*lines.values(), limit) for value in points.values() if value > 0] or [1]
    is_logarithmic = metric_id != "replay_rate"
    axes = Axes(left, run["scaling"]["partitions"], powers_of_ten(values) if is_logarithmic else ticks(max(values)), is_logarithmic)
    parts = [label(left + PLOT_WIDTH / 2, TOP - 14, PANELS[metric_id], "middle", 'font-weight="600" fill="#1b2330"'),
             label(left + PLOT_WIDTH / 2, BOTTOM + 37, "partitions", "middle"),
             *(label(axes.x(count), BOTTOM + 18, f"{count:,}", "middle", 'font-size="11"') for count in axes.counts)]
    for value in axes.values:
        parts += [f'<path d="M{left} {axes.y(value)} h{PLOT_WIDTH}" stroke="#e0e4ea"/>', label(left - 6, axes.y(value) + 4, number_text(value), "end")]
    if limit:
        parts.append(axes.polyline(limit, DASHED))
    for broker, points in lines.items():
        parts += [axes.polyline(points, f'stroke="{COLOURS[broker]}" stroke-width="2"')] if points else []
        parts += [f'<circle cx="{axes.x(count)}" cy="{axes.y(value)}" r="3.5" fill="{COLOURS[broker]}"/>' for count, value in points.items()]
    return parts


def legend_texts(run: Json) -> dict[str, str]:
    """By broker."""
    texts = {broker: title for broker, title in BROKER_TITLES.items() if medians(run, "site_p99", broker)}
    for limit in run["scaling"]["limits"]:
        remark = ", only this machine's setting" if limit["is_machine_setting"] else ""
        texts[limit["broker"]] = f"{BROKER_TITLES[limit['broker']]}: cannot run {limit['partitions']:,} partitions ({limit['limit']}{remark})"
    return texts


def scaling_svg(run: Json) -> str:
    legend = legend_texts(run)
    height = LEGEND_TOP + LEGEND_PITCH * len(legend)
    limit_left = PLOT_LEFT + 2 * PANEL_PITCH
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="system-ui, sans-serif" font-size="12" fill="#586374">',
             f'<rect width="{WIDTH}" height="{height}" rx="8" fill="#ffffff"/>',
             label(20, 30, "Write latency and read rates by partition count", attributes='font-size="16" font-weight="600" fill="#1b2330"'),
             label(20, 49, f"{run['machine']['cores']} cores and {disk_text(run)}. The producers keep writing during the reads."),
             *(part for number, metric_id in enumerate(PANELS) for part in panel(run, metric_id, PLOT_LEFT + number * PANEL_PITCH))]
    for number, (broker, text) in enumerate(legend.items()):
        y = LEGEND_TOP + LEGEND_PITCH * number
        parts += [f'<rect x="20" y="{y - 10}" width="12" height="12" rx="2" fill="{COLOURS[broker]}"/>', label(38, y, text)]
    if run["scaling"]["one_topic"]:
        parts += [f'<path d="M{limit_left} {LEGEND_TOP - 4} h24" {DASHED}/>', label(limit_left + 30, LEGEND_TOP, "calculated limit of a shared log")]
    return "\n".join([*parts, "</svg>\n"])


def limit_text(run: Json, row: Json) -> str:
    """Explains the calculated limit with one row of `one_topic`."""
    disk = "This disk" if run["scaling"]["knows_disk_limits"] else "A cloud volume"
    return (f"At {row['partitions']:,} partitions, one topic makes up {number_text(100 * row['share'])} % of a shared log, in scattered pieces of about "
            f"{number_text(row['run_bytes'])} bytes. {disk} could deliver the topic at {number_text(row['separate'])} MiB/s by reading each piece separately, "
            f"or at {number_text(row['whole_range'])} MiB/s by reading the whole log and discarding the other topics. "
            f"The calculated limit of {number_text(row['limit'])} MiB/s assumes the best mix: reading through short gaps, and skipping long ones.")


def scaling_paragraphs(run: Json, caption: str, image: str) -> list[str]:
    """For the performance page."""
    method = ("The chart continues the [table above](#on-a-cloud-volume) to more partitions, with the same producers and the same method. "
              "[`braid compare --scaling --steady-state`](../internals/comparison.md#scaling) draws it on your machine.")
    remarks = [*(each["text"] for each in run["scaling"]["limits"]), *(limit_text(run, row) for row in run["scaling"]["one_topic"][-1:])]
    return ["## With many partitions", method, f"![Write latency and read rates by partition count]({image})", caption, table([run], ROWS),
            *(["\n".join(f"- {text}" for text in remarks)] if remarks else [])]
