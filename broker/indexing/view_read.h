#pragma once

#include "broker/partition/read/fetch_reader.h"
#include "broker/partition/topic_settings.h"

namespace braid::broker {

class Indexer;

/// Prepares the read of one partition of a view for FetchReader. `source` is the partition that stores the records.
FetchReader::FilteredRead view_read(Indexer& indexer, const ViewSettings& view, const Partition& source,
                                    bool read_committed);

}  // namespace braid::broker
