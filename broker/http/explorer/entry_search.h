#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>

#include "broker/http/explorer/topic_choice.h"
#include "broker/partition/hosted_store.h"
#include "storage/commitlog/read/log_browser.h"

namespace braid::broker {

/// The last entries of the chosen topics that begin below `before`, in a store that has a CommitLog. It reads a
/// bounded part of the log, and uses the ConsumeQueues to pass over long runs of other entries. The arguments
/// must outlive the call. Lane only.
boost::asio::awaitable<protocol::Result<storage::LogBrowser::Entries>> search_entries(HostedStore& hosted,
                                                                                      const TopicChoice& choice,
                                                                                      storage::LogPosition before,
                                                                                      std::size_t entries_max);

}  // namespace braid::broker
