#include "storage/inspect/inspect_index.h"

#include <cstddef>
#include <utility>

#include "protocol/base/printable.h"
#include "protocol/records/record_batch.h"
#include "storage/index/index_file_format.h"
#include "storage/inspect/entry_text.h"
#include "storage/inspect/inspect_directory.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"

namespace braid::storage {
namespace {

class IndexListing {
 public:
  IndexListing(FileSystem& files, InspectOutput& out, std::uint64_t rows_max)
      : files_(files), out_(out), rows_max_(rows_max) {}

  void list_path(const std::string& path) {
    const auto entries = files_.list(path);
    if (entries.has_error()) return list_file(path);
    for (const char* const below : {"shard-0", "index"})
      if (files_.list(path_in(path, below)).has_value()) return list_path(path_in(path, below));
    constexpr std::size_t kNameDigits = 17;
    bool found = false;
    for (const DirectoryEntry& entry : *entries) {
      if (entry.name.size() != kNameDigits || entry.name.find_first_not_of("0123456789") != std::string::npos) continue;
      list_file(path_in(path, entry.name));
      found = true;
    }
    if (!found) out_.note("no IndexFile found; only topics with index.enable=true are indexed");
  }

 private:
  bool done() const { return out_.enough() || out_.summary().rows >= rows_max_; }

  void list_file(const std::string& path) {
    if (const auto listed = list_entries(path); listed.has_error())
      out_.finding({.what = listed.error().message(), .path = path});
  }

  Result<void> report(const std::string& path, std::uint64_t at, std::string what) {
    out_.finding({.what = std::move(what), .path = path, .at = static_cast<std::int64_t>(at)});
    return protocol::ok();
  }

  Result<void> list_entries(const std::string& path) {
    TRY(const auto file, files_.open(path, {}));
    TRY(const std::uint64_t size, file->size());
    if (size < geometry_.entry_position(0))
      return report(path, size, "not an IndexFile: too short for the header and the slots");
    protocol::Bytes chunk(4096 * kIndexFileEntryBytes);
    TRY_DO(file->read(0, MutableBytes(chunk).first(kIndexFileHeaderBytes)));
    const IndexFileHeader header = IndexFileHeader::decode(chunk);
    if (header.next_entry < 0 || header.next_entry > geometry_.entries)
      return report(path, 0, "not an IndexFile: impossible entry count");
    ByteView rest;
    for (std::int32_t index = 1; index < header.next_entry && !done(); ++index) {
      const std::uint64_t at = geometry_.entry_position(index);
      if (rest.empty()) {
        TRY(const std::size_t read, file->read(at, chunk));
        rest = ByteView(chunk).first(read);
      }
      if (rest.size() < kIndexFileEntryBytes)
        return report(path, at, "the file is truncated at entry " + number(index));
      const IndexFileEntry entry = IndexFileEntry::decode(rest);
      rest = rest.subspan(kIndexFileEntryBytes);
      if (entry.key_hash < 0 || entry.position < 0 || entry.previous < 0 || entry.previous >= index) {
        TRY_DO(report(path, at, "entry " + number(index) + " is corrupt"));
      } else {
        print(path, header, index, entry);
      }
    }
    return protocol::ok();
  }

  void print(const std::string& path, const IndexFileHeader& header, std::int32_t index, const IndexFileEntry& entry) {
    const bool is_json = out_.format() == InspectFormat::kJson;
    JsonRow row;
    row.text("file", path);
    std::string line = protocol::printable(path);
    const auto field = [&](const std::string& name, std::int64_t value) {
      if (is_json) return row.number(name, value);
      line += " " + name + "=" + number(value);
    };
    field("entry", index);
    field("hash", entry.key_hash);
    field("slot", entry.key_hash % geometry_.slots);
    if (const auto address = RecordAddress::decode(entry.position)) {
      field("partition", address->queue.value);
      field("offset", address->offset.value);
    } else {
      field("position", entry.position);
    }
    field("seconds", entry.seconds);
    field("timestamp", protocol::add_delta(header.begin_timestamp, std::int64_t{1000} * entry.seconds));
    field("previous", entry.previous);
    out_.row(is_json ? row.line() : line);
  }

  FileSystem& files_;
  InspectOutput& out_;
  const std::uint64_t rows_max_;
  const IndexGeometry geometry_;
};

}  // namespace

InspectSummary inspect_index(FileSystem& files, const std::string& path, InspectFormat format, std::uint64_t rows_max,
                             InspectSink& sink) {
  return inspect_directory(files, path, format, sink, [&](FileSystem& view, InspectOutput& out) {
    IndexListing(view, out, rows_max).list_path(path);
  });
}

}  // namespace braid::storage
