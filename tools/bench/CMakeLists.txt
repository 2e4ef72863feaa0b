# `braid bench` and `braid compare`. They reach a broker only as its clients, through broker/client.
find_file(BRAID_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js REQUIRED DOC "Chart.js 3 (Debian: libjs-chart.js)")

braid_embed(braid_report_assets
  kReportPage report/web/report.html
  kReportStyle report/web/report.css
  kReportScript report/web/report.js
  kChartLibrary ${BRAID_CHART_JS})

braid_unit(load host client workload sample site)
braid_unit(comparison COLD report compare)
set(folders host client workload sample site report compare)
braid_library(braid_bench FOLDERS ${folders} DEPS braid_messages braid_records braid_storage braid_boost braid_broker_foundation braid_report_assets fmt::fmt)
braid_test(bench_test MERGED FOLDERS ${folders} DEPS braid_bench braid_storage_testing)
