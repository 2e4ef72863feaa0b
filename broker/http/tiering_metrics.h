#pragma once

#include <memory>

namespace braid::broker {

class MetricFamilies;
struct Node;
struct TieringStatus;

/// Null unless the broker has an object store or some topic is tiered. Lane.
std::shared_ptr<const TieringStatus> tiering_figures(const Node& node);
void add_tiering_metrics(const TieringStatus& status, MetricFamilies& page);

}  // namespace braid::broker
