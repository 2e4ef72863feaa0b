#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/mirror/records/led_partitions.h"
#include "broker/mirror/source/source_link.h"

namespace braid::broker {

/// Asks the source about each copy whose log start is above the source's, and sets its `start_gap` unless retention
/// explains the difference. Braid deletes expired records sooner than Kafka does, so most of these gaps are no loss.
/// An explained start is checked again only by a refresh. Lane only.
boost::asio::awaitable<void> check_start_gaps(const MirrorContext& context, const LedPartitions& led, SourceLink& link,
                                              bool is_refresh);

/// The result of that check. For a refresh, a gap that has not been checked yet is a transient error.
MirrorError start_gap_error(const MirrorContext& context, const LedPartition& led, bool of_refresh);

}  // namespace braid::broker
