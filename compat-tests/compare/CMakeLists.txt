# `braid bench`, `braid compare` and its report, at sizes that measure nothing.
braid_python_test(compare.bench bench_test.py TIMEOUT 900)
braid_python_test(compare.compare compare_test.py TIMEOUT 900)
braid_python_test(compare.site site_test.py TIMEOUT 900 FULL)
braid_python_test(compare.report report_test.py TIMEOUT 900)
braid_python_test(compare.like like_test.py TIMEOUT 900)
braid_python_test(compare.like_kafka like_kafka_test.py TIMEOUT 900 FULL)
braid_python_test(compare.kafka_column kafka_column_test.py TIMEOUT 900 FULL)
