#pragma once

#include <string>
#include <vector>
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/service/tiering_context.h"

namespace braid::broker {

/// DeleteRecords also begins a generation, but without uploads.
bool has_uploads(const RemoteTopic& remote);

/// Whether a catalog has a topic or partition that the metadata has never heard of. This happens if the broker runs on
/// a backup of its data directory, and replacing the catalog would make their objects unreachable. It blocks.
ObjectResult<bool> has_unknown_partitions(ObjectStore& store, const SavedTopics& saved, const MetadataImage& image);

/// Accuses the writer of the catalog if it has such topics or partitions. The catalog may be deleted only if this
/// returns nothing. Lane only.
boost::asio::awaitable<ObjectResult<std::vector<UploadId>>> detect_unknown_topics(TieringContext& context);

/// For each limit of retention that is lower in this cluster than in the catalog, the command that restores it.
std::vector<std::string> commands_to_keep_retention(const SavedTopics& saved, const MetadataImage& image);

/// Compares the bucket with the metadata, before this process changes either tier. It accuses the writers of what the
/// metadata is too old for. `at_start` is the image with which the process began. Lane only.
boost::asio::awaitable<ObjectResult<std::vector<UploadId>>> detect_rollback(TieringContext& context,
                                                                            const MetadataImage& at_start);

}  // namespace braid::broker
