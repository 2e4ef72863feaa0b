#include "broker/tiering/manifest/object_keys.h"

#include <fmt/format.h>
#include <algorithm>
#include <charconv>

#include "broker/tiering/manifest/limits.h"

namespace braid::broker {
namespace {

/// Reads a number and the separator after it. The caller detects errors by formatting the result again.
template <class Number>
Number take_name_field(std::string_view& text, int base) {
  Number number = 0;
  const char* const stop = std::from_chars(text.data(), text.data() + text.size(), number, base).ptr;
  text.remove_prefix(std::min(text.size(), static_cast<std::size_t>(stop - text.data()) + 1));
  return number;
}

std::string format_object_name(const ObjectName& name) {
  const UploadId& upload = name.upload;
  const std::string id = fmt::format("{:010}-{}-{}-{:016x}-{:016x}", upload.sequence, upload.leader_epoch.value,
                                     upload.time_ms, upload.writer, upload.random);
  if (name.kind == ObjectName::Kind::kManifest) return id + ".manifest";
  const std::string stem = fmt::format("{:020}-{:020}-{}", name.begin.value, name.end.value, id);
  return name.kind == ObjectName::Kind::kPage ? fmt::format("{}.{}.page", stem, int{name.level}) : stem + ".records";
}

}  // namespace

std::string manifests_folder(std::string_view partition_folder) {
  return fmt::format("{}manifests/", partition_folder);
}

std::string key_in_folder(std::string_view folder, const ObjectName& name) {
  const bool is_manifest = name.kind == ObjectName::Kind::kManifest;
  return (is_manifest ? manifests_folder(folder) : std::string(folder)) + format_object_name(name);
}

std::string manifest_key(std::string_view folder, const UploadId& upload) {
  return key_in_folder(folder, {.kind = ObjectName::Kind::kManifest, .upload = upload});
}

std::optional<ObjectName> parse_object_name(std::string_view key) {
  const std::string_view last_part = key.substr(key.rfind('/') + 1);
  std::string_view rest = last_part;
  ObjectName name;
  if (rest.ends_with(".manifest")) {
    name.kind = ObjectName::Kind::kManifest;
  } else {
    name.begin.value = take_name_field<std::int64_t>(rest, 10);
    name.end.value = take_name_field<std::int64_t>(rest, 10);
    if (name.begin.value < 0 || name.end <= name.begin) return std::nullopt;
  }
  name.upload.sequence = take_name_field<std::int64_t>(rest, 10);
  name.upload.leader_epoch.value = take_name_field<std::int32_t>(rest, 10);
  name.upload.time_ms = take_name_field<std::int64_t>(rest, 10);
  name.upload.writer = take_name_field<std::uint64_t>(rest, 16);
  name.upload.random = take_name_field<std::uint64_t>(rest, 16);
  if (rest.ends_with(".page")) {
    name.kind = ObjectName::Kind::kPage;
    name.level = take_name_field<std::uint8_t>(rest, 10);
    if (name.level == 0 || name.level > kManifestLevelMax) return std::nullopt;
  }
  if (name.upload.sequence <= 0 || format_object_name(name) != last_part) return std::nullopt;
  return name;
}

}  // namespace braid::broker
