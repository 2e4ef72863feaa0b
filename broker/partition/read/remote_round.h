#pragma once

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <vector>

#include "broker/partition/read/fetched_batches.h"
#include "broker/partition/read/remote_reader.h"
#include "broker/partition/read/visibility.h"

namespace braid::broker {

/// What one partition contributes to a response from its remote records: as much as is cached and fits.
struct RemoteRound {
  boost::system::error_code error = {};  // only if there are no batches
  storage::Offset next = {};
  std::vector<RemoteBatches> steps = {};
  std::size_t bytes = 0;
  bool is_limited = false;
  RemoteAborts aborts = {};

  /// Lane. The request begins at a remote offset. The round ends where the local log takes over.
  static RemoteRound collect(RemoteReader& reader, const Partition& partition, const storage::ReadRequest& request,
                             storage::ReadBudget budget);
  /// Any thread.
  FetchedBatches copy() const;
};

}  // namespace braid::broker
