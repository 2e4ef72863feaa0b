#include <fmt/core.h>

#include "embedded/braid_report_assets.h"
#include "tools/bench/report/comparison_output.h"

namespace braid::bench {

std::string comparison_html(const Results& results) {
  std::string data;
  for (const char character : comparison_json(results)) {
    // In JSON a '<' occurs only inside strings. Escaping it keeps any text from closing the script element.
    data += character == '<' ? std::string_view("\\u003c") : std::string_view(&character, 1);
  }
  return fmt::format(fmt::runtime(embedded::kReportPage), fmt::arg("style", embedded::kReportStyle),
                     fmt::arg("results", data), fmt::arg("chart_library", embedded::kChartLibrary),
                     fmt::arg("script", embedded::kReportScript), fmt::arg("scaling_script", embedded::kScalingScript));
}

}  // namespace braid::bench
