#include "broker/metadata/etcd/history_format.h"

#include <fmt/format.h>
#include <openssl/sha.h>
#include <array>
#include <ios>
#include <sstream>

#include "broker/metadata/metadata_errc.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

using protocol::Result;

constexpr std::string_view kHistoryFormatName = "braid-1";
constexpr std::size_t kHistoryValueHeaderBytes = 44;

protocol::Writer writer_into(std::string& text) { return protocol::Writer(std::as_writable_bytes(std::span(text))); }

}  // namespace

std::string encode_history_head(const HistoryHead& head) {
  const HistoryPosition& at = head.position;
  return fmt::format("{} {} {} {} {}", kHistoryFormatName, at.generation, at.index, history_hash_text(at.hash),
                     head.cluster_id);
}

Result<HistoryHead> decode_history_head(std::string_view value) {
  std::istringstream in{std::string(value)};
  HistoryHead head;
  std::string format;
  in >> format >> head.position.generation >> head.position.index >> std::hex >> head.position.hash;
  std::getline(in.ignore(), head.cluster_id, '\0');
  // Appends compare the whole value, so only the canonical form will do.
  if (head.position.index < 1 || encode_history_head(head) != value) return make_error_code(MetadataErrc::corrupt);
  return head;
}

std::uint64_t history_hash(std::uint64_t previous, std::string_view bytes) {
  const std::string input = history_hash_bytes(previous).append(bytes);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(input.data()), input.size(), digest.data());
  return protocol::Reader(std::as_bytes(std::span(digest))).u64();
}

std::string encode_history_payload(std::span<const MetadataRecord> records) {
  std::size_t size = 0;
  for (const MetadataRecord& record : records) size += sizeof(std::uint32_t) + record.size();
  std::string payload(size, '\0');
  protocol::Writer out = writer_into(payload);
  for (const MetadataRecord& record : records) {
    out.u32(static_cast<std::uint32_t>(record.size()));
    out.bytes(record);
  }
  return payload;
}

Result<void> decode_history_payload(std::string_view payload, std::vector<MetadataRecord>& records) {
  protocol::Reader in(protocol::as_bytes(payload));
  while (in.remaining() > 0) {
    const protocol::ByteView record = in.bytes(in.u32());
    if (!in.ok()) return make_error_code(MetadataErrc::corrupt);
    records.emplace_back(record.begin(), record.end());
  }
  return protocol::ok();
}

std::string encode_history_value(const HistoryValue& value) {
  std::string bytes(kHistoryValueHeaderBytes, '\0');
  protocol::Writer out = writer_into(bytes);
  out.i64(value.index);
  out.u64(value.base_hash);
  out.uuid(value.id);
  out.u64(value.payload_hash);
  out.i32(value.part_count);
  return bytes + value.payload;
}

Result<HistoryValue> decode_history_value(std::string_view bytes) {
  if (bytes.size() < kHistoryValueHeaderBytes) return make_error_code(MetadataErrc::corrupt);
  protocol::Reader in(protocol::as_bytes(bytes));
  return HistoryValue{.index = in.i64(),
                      .base_hash = in.u64(),
                      .id = in.uuid(),
                      .payload_hash = in.u64(),
                      .part_count = in.i32(),
                      .payload = std::string(bytes.substr(kHistoryValueHeaderBytes))};
}

std::string history_index_text(std::int64_t index) { return fmt::format("{:020}", index); }
std::string history_hash_text(std::uint64_t hash) { return fmt::format("{:016x}", hash); }

std::string history_hash_bytes(std::uint64_t hash) {
  std::string bytes(sizeof hash, '\0');
  writer_into(bytes).u64(hash);
  return bytes;
}

}  // namespace braid::broker
