#pragma once

#include <prometheus/metric_family.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/check.h"

namespace braid::broker {

/// A page in the Prometheus text format, which is read in parts. Series whose number grows with the topics, partitions
/// or groups are added with add_each(), and exist only while their part is rendered. One thread at a time.
class MetricFamilies {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  /// Values added from here on belong to this family.
  MetricFamilies& begin(prometheus::MetricType type, std::string name, std::string help);
  MetricFamilies& counter(std::string name, std::string help) {
    return begin(prometheus::MetricType::Counter, std::move(name), std::move(help));
  }
  MetricFamilies& gauge(std::string name, std::string help) {
    return begin(prometheus::MetricType::Gauge, std::move(name), std::move(help));
  }

  template <class Number>
  MetricFamilies& add(Number value, Labels labels = {}) {
    prometheus::ClientMetric metric;
    metric.label = std::move(labels);
    metric.counter.value = metric.gauge.value = metric.untyped.value = static_cast<double>(value);
    samples_.push_back(std::move(metric));
    return *this;
  }

  /// Ends the family with the series of `items`. next_part() calls `add_item(item, page)`, which may only call add().
  /// The items, and whatever the function refers to, must outlive this object.
  template <class Items, class AddItem>
  void add_each(const Items& items, AddItem add_item) {
    protocol::check(!families_.empty() && !families_.back().add_next, "a family has one list of items");
    families_.back().add_next = [next = items.begin(), end = items.end(),
                                 adds = std::move(add_item)](MetricFamilies& page) mutable {
      if (next == end) return false;
      adds(*next++, page);
      return true;
    };
  }

  /// `unit`: what one of the counted values is of the unit that is shown.
  template <class Counts>
  MetricFamilies& histogram(const Counts& counts, double unit, Labels labels) {
    prometheus::ClientMetric metric;
    metric.label = std::move(labels);
    for (std::size_t i = 0; i < counts.buckets.size(); ++i) {
      metric.histogram.sample_count += counts.buckets[i];
      if (i + 1 == counts.buckets.size()) break;  // the last has no end, which the serializer writes by itself
      const auto end = static_cast<double>(counts.first_end << i) * unit;
      metric.histogram.bucket.push_back({metric.histogram.sample_count, end});
    }
    metric.histogram.sample_sum = static_cast<double>(counts.sum) * unit;
    samples_.push_back(std::move(metric));
    return *this;
  }

  /// About kMetricsPartBytes of whole lines, or an empty string at the end. No family may begin after the first call.
  std::string next_part();

 private:
  struct Family {
    prometheus::MetricFamily header;                     // without samples
    std::string text = {};                               // rendered, but not read yet
    std::function<bool(MetricFamilies&)> add_next = {};  // returns false after the last item
  };

  void end_family();
  std::string render_samples(const prometheus::MetricFamily& header);

  std::deque<Family> families_;
  std::vector<prometheus::ClientMetric> samples_;  // not rendered yet
  bool is_family_open_ = false;
};

}  // namespace braid::broker
