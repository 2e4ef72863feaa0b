#include "broker/tiering/manifest/manifest.h"

#include <algorithm>
#include <array>

#include "broker/tiering/manifest/limits.h"
#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

constexpr std::uint32_t kManifestMagic = 0x42524d46;  // BRMF
constexpr std::uint16_t kManifestVersion = 1;
constexpr std::size_t kManifestFixedBytes = 150;
constexpr std::size_t kManifestSpanningBytes = 19;
constexpr std::size_t kManifestEntryBytes = 97;
/// Keeps sums over the entries of a damaged manifest from overflowing.
constexpr std::int64_t kManifestCountMax = std::int64_t{1} << 52;
constexpr std::size_t kManifestEntriesMax = kEntriesPerPage * (kManifestLevelMax + 1);

void write_upload_id(protocol::Writer& out, const UploadId& id) {
  out.i64(id.sequence);
  out.i32(id.leader_epoch.value);
  out.u64(id.writer);
  out.u64(id.random);
  out.i64(id.time_ms);
}

UploadId read_upload_id(protocol::Reader& in) {
  return {in.i64(), storage::LeaderEpoch{in.i32()}, in.u64(), in.u64(), in.i64()};
}

bool is_manifest_count(std::int64_t count) { return count >= 0 && count <= kManifestCountMax; }

bool is_possible_summary(const ObjectSummary& summary) {
  std::array<std::byte, kObjectSummaryBytes> bytes{};
  protocol::Writer out(bytes);
  write_summary(summary, out);
  protocol::Reader in(bytes);
  return read_summary(in) == summary && in.ok();
}

bool has_valid_entries(const Manifest& manifest) {
  storage::Offset end{0};
  std::uint8_t level = kManifestLevelMax;
  for (const ManifestEntry& entry : manifest.entries) {
    if (entry.begin < end || entry.end <= entry.begin || entry.level > level) return false;
    if (entry.upload.sequence <= 0 || entry.upload.sequence > manifest.upload.sequence) return false;
    if (!is_manifest_count(entry.objects) || !is_manifest_count(entry.bytes)) return false;
    if (entry.level == 0 && !is_possible_summary(entry.summary())) return false;
    end = entry.end;
    level = entry.level;
  }
  return end <= manifest.end;
}

}  // namespace

ManifestEntry entry_of_object(const ObjectSummary& summary, const UploadId& upload, std::int64_t now_ms) {
  return {.begin = summary.begin,
          .end = summary.end,
          .upload = upload,
          .bytes = static_cast<std::int64_t>(summary.batch_bytes),
          .timestamp_max = summary.max_timestamp,
          .age_from_ms = summary.max_timestamp < 0 ? now_ms : std::min(summary.max_timestamp, now_ms),
          .index_bytes = summary.index_bytes,
          .index_crc = summary.index_crc,
          .last_epoch = summary.last_epoch};
}

protocol::Bytes encode_manifest(const Manifest& manifest) {
  protocol::Bytes bytes(kManifestFixedBytes + manifest.spanning.size() * kManifestSpanningBytes +
                        manifest.entries.size() * kManifestEntryBytes);
  protocol::Writer out(bytes);
  out.u32(kManifestMagic);
  out.u16(kManifestVersion);
  write_upload_id(out, manifest.upload);
  write_upload_id(out, manifest.predecessor);
  out.i64(manifest.start.value);
  out.i64(manifest.end.value);
  out.i32(manifest.last_epoch.value);
  const RemoteTotals& totals = manifest.totals;
  for (const std::int64_t each :
       {totals.objects, totals.bytes, totals.timestamp_max, totals.oldest_bytes, totals.oldest_age_from_ms})
    out.i64(each);
  out.u32(static_cast<std::uint32_t>(manifest.spanning.size()));
  for (const SpanningTransaction& each : manifest.spanning) {
    out.i64(each.producer_id);
    out.i16(each.producer_epoch);
    out.i64(each.first.value);
    out.boolean(each.is_committed);
  }
  out.u32(static_cast<std::uint32_t>(manifest.entries.size()));
  for (const ManifestEntry& entry : manifest.entries) {
    out.i64(entry.begin.value);
    out.i64(entry.end.value);
    out.u8(entry.level);
    write_upload_id(out, entry.upload);
    for (const std::int64_t each : {entry.objects, entry.bytes, entry.timestamp_max, entry.age_from_ms}) out.i64(each);
    out.u32(entry.index_bytes);
    out.u32(entry.index_crc);
    out.i32(entry.last_epoch.value);
  }
  out.u32(protocol::crc32c(protocol::ByteView(bytes).first(out.position())));
  protocol::check(out.position() == bytes.size(), "a manifest has the computed size");
  return bytes;
}

std::optional<Manifest> decode_manifest(protocol::ByteView bytes) {
  if (bytes.size() < kManifestFixedBytes) return std::nullopt;
  const protocol::ByteView body = bytes.first(bytes.size() - sizeof(std::uint32_t));
  if (protocol::Reader(bytes.subspan(body.size())).u32() != protocol::crc32c(body)) return std::nullopt;
  protocol::Reader in(body);
  if (in.u32() != kManifestMagic || in.u16() != kManifestVersion) return std::nullopt;
  Manifest manifest{.upload = read_upload_id(in),
                    .predecessor = read_upload_id(in),
                    .start = storage::Offset{in.i64()},
                    .end = storage::Offset{in.i64()},
                    .last_epoch = storage::LeaderEpoch{in.i32()},
                    .totals = {in.i64(), in.i64(), in.i64(), in.i64(), in.i64()}};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    manifest.spanning.push_back({in.i64(), in.i16(), storage::Offset{in.i64()}, in.boolean()});
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    manifest.entries.push_back({storage::Offset{in.i64()}, storage::Offset{in.i64()}, in.u8(), read_upload_id(in),
                                in.i64(), in.i64(), in.i64(), in.i64(), in.u32(), in.u32(),
                                storage::LeaderEpoch{in.i32()}});
  const bool is_valid = in.ok() && in.remaining() == 0 && manifest.upload.sequence > 0 && manifest.start.value >= 0 &&
                        manifest.start <= manifest.end && is_manifest_count(manifest.totals.objects) &&
                        is_manifest_count(manifest.totals.bytes) && manifest.entries.size() <= kManifestEntriesMax &&
                        has_valid_entries(manifest);
  if (!is_valid) return std::nullopt;
  return manifest;
}

}  // namespace braid::broker
