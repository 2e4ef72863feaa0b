#include "broker/http/metric_families.h"

#include <prometheus/text_serializer.h>

#include <sstream>

#include "broker/http/limits.h"

namespace braid::broker {

MetricFamilies& MetricFamilies::begin(prometheus::MetricType type, std::string name, std::string help) {
  end_family();
  families_.push_back({.header = {std::move(name), std::move(help), type, {}}});
  is_family_open_ = true;
  return *this;
}

void MetricFamilies::end_family() {
  if (!std::exchange(is_family_open_, false)) return;
  Family& family = families_.back();
  family.text = render_samples(family.header);
  family.header.help.clear();
}

std::string MetricFamilies::render_samples(const prometheus::MetricFamily& header) {
  std::vector<prometheus::MetricFamily> family{header};
  family.front().metric = std::exchange(samples_, {});
  std::ostringstream text;
  prometheus::TextSerializer().Serialize(text, family);
  return std::move(text).str();
}

std::string MetricFamilies::next_part() {
  end_family();
  std::string part;
  while (!families_.empty() && part.size() < kMetricsPartBytes) {
    Family& family = families_.front();
    part += std::exchange(family.text, {});
    bool has_more = family.add_next != nullptr;
    while (has_more && samples_.size() < kMetricsSamplesAtOnceMax) has_more = family.add_next(*this);
    if (!samples_.empty()) {
      const std::string text = render_samples(family.header);
      part.append(text, text.find('\n') + 1);  // the serializer repeats the TYPE line
    }
    if (!has_more) families_.pop_front();
  }
  return part;
}

}  // namespace braid::broker
