"""The chart of the performance page: write latency over time in the site workload, with the replay marked, as a static SVG."""

import html
import math
from typing import Any

Json = dict[str, Any]

BROKER_TITLES = {"shared-log": "shared log", "partition": "log per partition", "commitlog": "hybrid", "kafka": "Kafka"}
COLOURS = {"shared-log": "#7b52c7", "commitlog": "#1565c0", "partition": "#c75b00", "kafka": "#5f6b7a"}
WIDTH, HEIGHT = 900, 350
LEFT, RIGHT, TOP, BOTTOM = 70, 880, 70, 265  # the plot


def number_text(value: float) -> str:
    """With two significant digits."""
    return f"{float(f'{value:.2g}'):,f}".rstrip("0").rstrip(".")


def label(x: float, y: float, text: str, anchor: str = "start", attributes: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" {attributes}>{html.escape(text)}</text>'


def ticks(highest: float) -> list[float]:
    """Round values from zero to at least `highest`, in at most five steps."""
    power = 10.0 ** math.floor(math.log10(highest / 5))
    step = next(power * factor for factor in (1, 2, 5, 10) if power * factor * 5 >= highest)
    return [step * i for i in range(math.ceil(highest / step) + 1)]


def disk_text(results: Json) -> str:
    return f"a modelled disk ({results['disk_model']})" if results.get("disk_model") else "the local disk"


def chart_svg(results: Json) -> str:
    """Shows the first round at the lowest partition count."""
    partitions = min(site["partitions"] for site in results["sites"])
    sites = [site for broker in BROKER_TITLES for site in results["sites"] if (site["broker"], site["partitions"], site["round"]) == (broker, partitions, 1)]
    points = [point for site in sites for point in site["timeline"]]
    end = max(point["second"] for point in points) + 1
    decades = max(1, math.ceil(math.log10(max(point["p99"] for point in points))))

    def x(seconds: float) -> float:
        return round(LEFT + (RIGHT - LEFT) * seconds / float(end), 1)

    def y(milliseconds: float) -> float:
        return round(BOTTOM - (BOTTOM - TOP) * math.log10(max(milliseconds, 1)) / decades, 1)

    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" font-family="system-ui, sans-serif" font-size="12" fill="#586374">',
             f'<rect width="{WIDTH}" height="{HEIGHT}" rx="8" fill="#ffffff"/>',
             label(20, 30, "Write latency over time: p99 in ms", attributes='font-size="16" font-weight="600" fill="#1b2330"'),
             label(20, 49, f"{partitions:,} partitions on {disk_text(results)}. Shading marks each broker's replays of all topics."),
             label((LEFT + RIGHT) / 2, BOTTOM + 37, "seconds", "middle"),
             *(label(x(tick), BOTTOM + 18, number_text(tick), "middle") for tick in ticks(end) if tick <= end)]
    for value in (10**power for power in range(decades + 1)):
        lines += [f'<path d="M{LEFT} {y(value)} H{RIGHT}" stroke="#e0e4ea"/>', label(LEFT - 8, y(value) + 4, number_text(value), "end")]
    for i, site in enumerate(sites):
        colour = COLOURS[site["broker"]]
        for replay in (phase for phase in site["phases"] if phase["name"] == "cold-all"):
            left, right = x(replay["begin_seconds"]), x(replay["begin_seconds"] + replay["seconds"])
            lines.append(f'<path d="M{left} {TOP} H{right} V{BOTTOM} H{left}" fill="{colour}" opacity="0.08"/>')
        curve = " ".join(f"{x(point['second'] + 0.5)},{y(point['p99'])}" for point in site["timeline"])
        lines += [f'<polyline points="{curve}" fill="none" stroke="{colour}" stroke-width="2"/>',
                  f'<rect x="{20 + 210 * i}" y="{HEIGHT - 28}" width="12" height="12" rx="2" fill="{colour}"/>',
                  label(38 + 210 * i, HEIGHT - 18, BROKER_TITLES[site["broker"]])]
    return "\n".join([*lines, "</svg>\n"])
