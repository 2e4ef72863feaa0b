# Tiered storage on real S3 servers, and `braid remote`.
braid_python_test(tiering.object_store object_store_test.py FULL TIMEOUT 1800 ENV BRAID_UNIT_TESTS=$<TARGET_FILE:broker_test>)
braid_python_test(tiering.reading reading_test.py)
braid_python_test(tiering.replication replication_test.py)
braid_python_test(tiering.false_alarms false_alarm_test.py)
braid_python_test(tiering.backup backup_test.py)
braid_python_test(tiering.restore restore_test.py)
