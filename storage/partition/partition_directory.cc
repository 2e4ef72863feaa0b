#include "storage/partition/partition_directory.h"

#include <memory>

namespace braid::storage {
namespace {

constexpr std::size_t kFileNameBytesMax = 255;
constexpr std::size_t kShortenedTopicBytes = 200;
constexpr std::string_view kMetadataPrefix = "version: 0\ntopic_id: ";

Result<std::string> read_text(File& file, std::size_t bytes_max) {
  std::string text(bytes_max, '\0');
  TRY(const std::size_t count, file.read(0, std::as_writable_bytes(std::span(text))));
  text.resize(count);
  return text;
}

}  // namespace

std::string partition_directory_name(const PartitionSpec& spec, bool unique) {
  const std::string number = std::to_string(spec.queue.value);
  if (!unique && spec.name.size() + 1 + number.size() <= kFileNameBytesMax) return spec.name + "-" + number;
  // No topic name contains '+'.
  return spec.name.substr(0, kShortenedTopicBytes) + "+" + protocol::to_text(spec.topic) + "-" + number;
}

bool is_partition_directory(const DirectoryEntry& entry) {
  const std::size_t dash = entry.name.find_last_not_of("0123456789");
  return entry.kind == FileKind::kDirectory && dash < entry.name.size() - 1 && entry.name[dash] == '-';
}

bool is_deleted_directory(const DirectoryEntry& entry) {
  return entry.name.ends_with(kDeletedSuffix) &&
         entry.name.find_first_not_of("0123456789") == entry.name.size() - kDeletedSuffix.size();
}

std::string partition_metadata_text(const TopicId& topic) {
  return std::string(kMetadataPrefix) + protocol::to_text(topic);
}

std::string epoch_checkpoint_text(std::span<const EpochStart> epochs) {
  std::string text = "0\n";
  text += std::to_string(epochs.size()) + "\n";
  for (const EpochStart& epoch : epochs)
    text += std::to_string(epoch.epoch.value) + " " + std::to_string(epoch.start.value) + "\n";
  return text;
}

Result<void> update_text_file(FileSystem& files, const std::string& path, std::string_view text) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kCreate}));
  TRY(const std::string old, read_text(*file, text.size() + 1));
  if (old == text) return protocol::ok();
  TRY_DO(file->write(0, protocol::as_bytes(text)));
  return old.size() > text.size() ? file->truncate(text.size()) : protocol::ok();
}

Result<void> remove_text_files(FileSystem& files, const std::string& directory) {
  for (const char* const name : {kPartitionMetadataName, kEpochCheckpointName}) {
    const Result<void> removed = files.remove_file(directory + name);
    if (removed.has_error() && !is_missing(removed.error()) && !is_disk_full(removed)) return removed;
  }
  return protocol::ok();
}

bool belongs_to_other_topic(FileSystem& files, const std::string& directory, const TopicId& topic) {
  const auto file = files.open(directory + kPartitionMetadataName, {});
  if (file.has_error()) return false;
  const std::string expected = partition_metadata_text(topic);
  const auto text = read_text(**file, expected.size() + 1);
  return text.has_value() && text->size() == expected.size() && text->starts_with(kMetadataPrefix) && *text != expected;
}

}  // namespace braid::storage
