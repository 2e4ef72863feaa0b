#pragma once

#include "broker/partition/read/visible_reader.h"
#include "broker/partition/topic_settings.h"

namespace braid::broker {

class Indexer;

/// Prepares the read of one partition of a view for VisibleReader. `source` is the partition that stores the records.
VisibleReader::FilteredRead view_read(Indexer& indexer, const ViewSettings& view, const Partition& source,
                                      Isolation isolation);

}  // namespace braid::broker
