#include "storage/index/index_file_format.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "protocol/base/check.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/consumequeue/tag_hash.h"

namespace braid::storage {
namespace {

constexpr std::int64_t kAddressMarker = std::int64_t{1} << 62;

}  // namespace

IndexFileHeader IndexFileHeader::decode(protocol::ByteView bytes) {
  protocol::Reader in(bytes);
  return {in.i64(), in.i64(), in.i64(), in.i64(), in.i32(), in.i32()};
}

void IndexFileHeader::encode(protocol::MutableBytes bytes) const {
  protocol::Writer out(bytes);
  for (const std::int64_t field : {begin_timestamp, end_timestamp, begin_position, end_position}) out.i64(field);
  out.i32(slots_used);
  out.i32(next_entry);
}

std::int32_t IndexFileHeader::seconds_of(std::int64_t timestamp) const {
  if (timestamp <= begin_timestamp) return 0;
  const std::uint64_t elapsed_ms = static_cast<std::uint64_t>(timestamp) - static_cast<std::uint64_t>(begin_timestamp);
  return static_cast<std::int32_t>(std::min<std::uint64_t>(elapsed_ms / 1000, INT32_MAX));
}

IndexFileEntry IndexFileEntry::decode(protocol::ByteView bytes) {
  protocol::Reader in(bytes);
  return {in.i32(), in.i64(), in.i32(), in.i32()};
}

void IndexFileEntry::encode(protocol::MutableBytes bytes) const {
  protocol::Writer out(bytes);
  out.i32(key_hash);
  out.i64(position);
  out.i32(seconds);
  out.i32(previous);
}

std::optional<RecordAddress> RecordAddress::decode(std::int64_t position) {
  if (position < kAddressMarker) return std::nullopt;
  return RecordAddress{QueueId{static_cast<std::int32_t>((position - kAddressMarker) >> kOffsetBits)},
                       Offset{position % kOffsetEnd.value}};
}

std::int64_t RecordAddress::encode() const {
  protocol::check(offset < kOffsetEnd && queue.value < (kAddressMarker >> kOffsetBits), "the address fits in 62 bits");
  return kAddressMarker | (std::int64_t{queue.value} << kOffsetBits) | offset.value;
}

IndexKeyHasher::IndexKeyHasher(std::string_view topic) : prefix_hash_(tag_hash("#", tag_hash(topic))) {}

std::int32_t IndexKeyHasher::operator()(std::string_view key) const {
  const std::int64_t hash = tag_hash(key, prefix_hash_);
  return hash == INT32_MIN ? 0 : static_cast<std::int32_t>(std::abs(hash));
}

std::string index_file_path(std::int64_t created_ms) {
  const std::time_t seconds = created_ms / 1000;
  std::tm calendar{};
  gmtime_r(&seconds, &calendar);
  std::string name(32, ' ');
  name.resize(std::strftime(name.data(), name.size(), "%Y%m%d%H%M%S", &calendar));
  return std::string(kIndexFileDirectory) + "/" + name + std::to_string(1000 + created_ms % 1000).substr(1);
}

}  // namespace braid::storage
