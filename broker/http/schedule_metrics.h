#pragma once

#include <memory>

namespace braid::broker {

class MetricFamilies;
struct Node;
struct ScheduleFigures;

/// Null unless this broker has led a schedule partition. Lane.
std::shared_ptr<const ScheduleFigures> schedule_figures(const Node& node);
void add_schedule_metrics(const ScheduleFigures& figures, MetricFamilies& page);

}  // namespace braid::broker
