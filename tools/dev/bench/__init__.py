"""The broker-level benchmarks of `./dev bench`. docs/internals/benchmarks.md describes them.

    processes, deployment   child processes; Braid, Kafka and their clusters
    driver                  the load, which is `braid bench`
    method                  what is shared with `braid compare`: Kafka's launch and warm-up, CUBIC, the probe
    lab, results            alternating rounds; samples and their tables
    arguments, commands     the command line
    cluster_events          the measure `events` of the benchmark `cluster`
    site_cases              the workloads of site_latency, which is the benchmark `site`
    publish, page           docs/internals/benchmark_results.md

Each other module is one benchmark, with SMOKE, add_options() and measure().
"""
