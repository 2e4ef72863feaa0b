# Retention, relocation and compaction as clients and operators see them.
foreach(layout commitlog partition)
  braid_python_test(retention.cleaning_on_${layout} cleaning_test.py TIMEOUT 900 ENV BRAID_LAYOUT=${layout})
  braid_python_test(retention.space_on_${layout} space_test.py TIMEOUT 900 ENV BRAID_LAYOUT=${layout})
  braid_python_test(retention.streams_restore_on_${layout} streams_restore_test.py TIMEOUT 900 FULL ENV BRAID_LAYOUT=${layout})
  braid_python_test(retention.reserve_on_${layout} reserve_test.py ARGS Reserve ENV BRAID_LAYOUT=${layout})
  braid_python_test(retention.stuck_directory_on_${layout} reserve_test.py ARGS StuckDirectory TIMEOUT 7200 FULL ENV BRAID_LAYOUT=${layout})
  braid_python_test(retention.producer_state_on_${layout} producer_state_test.py ARGS FullDisk TIMEOUT 300 ENV BRAID_LAYOUT=${layout})
endforeach()
braid_python_test(retention.automatic_relocation automatic_relocation_test.py)
braid_python_test(retention.erasure erasure_test.py TIMEOUT 300)
braid_python_test(retention.damage damage_test.py)
braid_python_test(retention.own_syncs own_syncs_test.py)
braid_python_test(retention.nearly_full_upgrade nearly_full_upgrade_test.py TIMEOUT 7200 FULL)  # may build the earlier release
braid_python_test(retention.rollback rollback_test.py TIMEOUT 7200 FULL)  # likewise
braid_python_test(retention.neighbours neighbours_test.py TIMEOUT 3600 FULL)
set_tests_properties(retention.neighbours PROPERTIES RUN_SERIAL ON)  # it measures the time until an erasure
braid_python_test(retention.growth growth_test.py TIMEOUT 3600 FULL)
