#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/layout/offline_store.h"
#include "storage/layout/open_store.h"

namespace braid::storage {

/// The directory in which a conversion builds shard-0. A broker does not start while it exists.
inline constexpr const char* kConvertingDirectory = "shard-0.converting";

struct ConversionCounts {
  std::int64_t partitions = 0;
  std::int64_t batches = 0;
  std::int64_t bytes = 0;       // of those batches
  std::int64_t file_bytes = 0;  // of files that are the same in both layouts, such as relocated segments
};

/// Copies a shard into an empty directory of another layout. Batches are copied byte for byte, with every partition's
/// id, offsets, leader epochs and kept state. Topics, configs and group offsets are records, so they come along.
class Conversion {
 public:
  struct Options {
    StoreOptions target = {};
    std::map<TopicId, SegmentPolicy> policies = {};  // other topics get the default
    std::set<TopicId> compact_topics = {};           // with consumequeue.format=compact
    /// Called often, with the bytes done in this phase. Returning false cancels the conversion.
    std::function<bool(std::string_view phase, std::int64_t done, std::int64_t total)> progress = {};
  };

  /// `source` is the store in `source_files`. The arguments must outlive this object.
  Conversion(LogStore& source, FileSystem& source_files, FileSystem& target_files, const Options& options)
      : source_(source), source_files_(source_files), target_files_(target_files), options_(options) {}

  /// Checks the free space, writes the target and closes it.
  Result<void> copy();
  /// After copy(): opens the target again and compares all of it with the source. Fails with corrupt if they differ.
  Result<void> verify();

  const ConversionCounts& counts() const { return counts_; }
  /// After an error: what was being done, such as "orders-0 cannot be read at offset 17".
  const std::string& context() const { return context_; }

 private:
  struct SharedFile {
    std::string path;
    bool is_directory = false;
    std::uint64_t bytes = 0;
  };

  Result<void> find_shared_files(const std::string& path);
  Result<void> check_space();
  Result<OpenedStore> open_target(FileSystem& files);
  Result<ReadBatches> read_source(PartitionId partition, Offset from, std::size_t bytes_max);
  Result<void> create_partition(PartitionId partition, OfflineStore& target);
  Result<void> copy_batches(PartitionId partition, OfflineStore& target);
  Result<void> copy_state(OfflineStore& target);
  Result<void> copy_file(const SharedFile& file);
  Result<void> verify_partition(PartitionId partition, OfflineStore& target);
  Result<void> verify_file(const SharedFile& file);
  std::string label(PartitionId partition) const;
  Result<void> advance(std::string_view phase, std::size_t bytes);

  OfflineStore source_;
  FileSystem& source_files_;
  FileSystem& target_files_;
  const Options& options_;
  std::vector<SharedFile> shared_files_;
  ConversionCounts counts_;
  std::int64_t done_bytes_ = 0;
  std::int64_t total_bytes_ = 0;
  std::string context_;
};

}  // namespace braid::storage
