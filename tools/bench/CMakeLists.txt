# `braid bench` and `braid compare`. They reach a broker only as its clients, through broker/client.
find_file(BRAID_CHART_JS chart.min.js PATHS /usr/share /usr/local/lib /usr/lib
  PATH_SUFFIXES javascript/chart.js node_modules/chart.js/dist NO_CMAKE_FIND_ROOT_PATH DOC "Chart.js 3 (Debian: libjs-chart.js)")
set(chart_library ${BRAID_CHART_JS})
if(NOT BRAID_CHART_JS)
  message(WARNING "Chart.js 3 was not found, so the report of `braid compare` will have tables but no charts. "
    "To include them, pass -DBRAID_CHART_JS=/path/to/chart.min.js.")
  set(chart_library ${CMAKE_CURRENT_BINARY_DIR}/no_chart_library.js)
  file(CONFIGURE OUTPUT ${chart_library} CONTENT "")
endif()

braid_embed(braid_report_assets
  kReportPage report/web/report.html
  kReportStyle report/web/report.css
  kReportScript report/web/report.js
  kScalingScript report/web/scaling.js
  kChartLibrary ${chart_library})

braid_unit(load host client workload sample site)
braid_unit(comparison COLD report compare)
set(folders host client workload sample site report compare)
braid_library(braid_bench FOLDERS ${folders} DEPS braid_messages braid_records braid_storage braid_boost braid_broker_foundation braid_report_assets fmt::fmt)
braid_test(bench_test MERGED FOLDERS ${folders} DEPS braid_bench braid_storage_testing)
